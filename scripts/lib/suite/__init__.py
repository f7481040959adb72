"""Implements scripts/test; docs/internals/testing.md describes it."""
