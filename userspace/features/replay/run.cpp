// Evaluates every record on this node, because the other nodes do not have the draft.
#include "features/replay/run.h"

#include "base/text.h"
#include "base/timestamps.h"

namespace neuwerk::replay {

Run::Run(Side base, Side draft, std::int64_t since_s, std::int64_t until_s, std::string words,
	 NamesAt names_at)
    : evaluator_(std::move(base), std::move(draft), std::move(names_at)), since_s_(since_s),
      until_s_(until_s), words_(std::move(words))
{
}

void Run::step(const Histories &histories, const Clock &clock)
{
	if (own_resume_)
		read_own(histories, clock);
	if (others_resume_)
		read_others(histories);
}

void Run::add(const history::Digest &digest)
{
	for (const auto &[record, record_count] : digest.sums)
		tally_.add(record, record_count, evaluator_.evaluate(record));
	Node &node = nodes_[digest.reader];
	node = {digest.node, std::min(node.earliest_ms, digest.earliest_ms), digest.token.empty(),
		digest.has_older};
}

// The records are evaluated after the read, so that the recording does not wait for that.
void Run::read_own(const Histories &histories, const Clock &clock)
{
	const std::string resume = *std::exchange(own_resume_, std::nullopt);
	if (!histories.read_own)
		return;
	// A record covers the rest of its minute.
	const history::Filter period{.since_ms = 1000 * since_s_ - 1000 * since_s_ % history::minute_ms,
				     .before = {1000 * (until_s_ + 1)}};
	std::optional<history::Digest> digest;
	const Result<> done = histories.read_own([&](history::Database &database) {
		return history::read_digest(database, period, resume, clock, own_digest_limit_bytes)
			.transform([&](std::optional<history::Digest> &&read) { digest = std::move(read); });
	});
	if (!done)
		faults_.insert(text("The history of this node could not be read: ", done.error().what, '.'));
	if (!digest)
		return;
	add(*digest);
	if (!digest->token.empty())
		own_resume_ = digest->token;
}

void Run::read_others(const Histories &histories)
{
	const std::string query = text("view=digest&since=", since_s_, "&until=", until_s_,
				       "&resume=", *std::exchange(others_resume_, std::nullopt));
	std::size_t resumed_count = 0;
	std::set<std::string> answered;
	const auto coverage = histories.ask_others(query, [&](const boost::json::value &item) {
		const history::Digest digest = history::parse_digest(item);
		if (!answered.insert(digest.reader).second) // Two cluster modes can reach the same node.
			return;
		add(digest);
		if (!digest.token.empty() && resumed_count++ < resumed_node_limit_count)
			others_resume_ = text(others_resume_.value_or(""), digest.token, ',');
	});
	if (!coverage) {
		faults_.insert(text("The other nodes were not asked: ", coverage.error().what, '.'));
		return;
	}
	for (const boost::json::value &fault : coverage->at("node_errors").as_array())
		if (faults_.size() <= replay_gap_limit_count)
			faults_.insert(text("Node ", fault.at("node_id").as_string().c_str(),
					    " did not answer: ", fault.at("error").as_string().c_str(), '.'));
}

std::vector<std::string> Run::gaps() const
{
	std::vector<std::string> gaps(faults_.begin(), faults_.end());
	for (const bool is_finished : {false, true})
		for (const auto &[reader, node] : nodes_) {
			const std::string name = node.name.empty() ? "this node" : "node " + node.name;
			if (node.is_finished != is_finished || node.has_older)
				continue;
			if (!node.is_finished)
				gaps.push_back(
					text("The records of some clients of ", name, " were not read."));
			else if (node.earliest_ms == INT64_MAX)
				gaps.push_back(text("The history of ", name, " is empty."));
			else
				gaps.push_back(text("The history of ", name, " starts at ",
						    format_time_s(node.earliest_ms / 1000), '.'));
		}
	if (gaps.size() > replay_gap_limit_count) {
		gaps.resize(replay_gap_limit_count);
		gaps.emplace_back("Further nodes have gaps too.");
	}
	if (tally_.unknown_count() > 0)
		gaps.push_back(text("The history has too few details to evaluate ",
				    counted(tally_.unknown_count(), "event", "events"), '.'));
	if (evaluator_.has_source_ports())
		gaps.emplace_back(
			"The history has no source ports, so rules with src_ports may decide differently.");
	return gaps;
}

boost::json::object Run::report() const
{
	boost::json::object report = tally_.report(words_);
	const std::vector<std::string> missing = gaps();
	boost::json::array sentences;
	for (const char *key : {"would_deny", "would_allow"}) {
		boost::json::object &totals = report[key].as_object();
		if (!totals["sentence"].as_string().empty())
			sentences.push_back(totals["sentence"]);
		totals.erase("sentence");
	}
	if (sentences.empty() && tally_.record_count() == 0)
		sentences.emplace_back(words_ + ", the replay found no records.");
	else if (sentences.empty())
		sentences.emplace_back(text(words_, ", this would change no verdict in ",
					    counted(tally_.record_count(), "record", "records"), '.'));
	report["sentences"] = std::move(sentences);
	report["since"] = format_time_s(since_s_);
	report["partial"] = !missing.empty();
	report["gaps"] = boost::json::value_from(missing);
	return report;
}

} // namespace neuwerk::replay
