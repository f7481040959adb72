"""These cases run against nw_api_host (tests/api) and against a whole appliance (tests/e2e)."""
