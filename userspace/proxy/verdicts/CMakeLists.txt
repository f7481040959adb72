# Answers the inspector's questions, inside the proxy.
# Its tests run the tracker, the inspector and the evaluator together.
nw_module(verdicts LINK nw_inspection nw_inspector TEST_LINK nw_live_policy nw_crypto)
nw_threads(verdicts_test)
