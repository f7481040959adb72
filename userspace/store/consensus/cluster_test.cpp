// Three engines with their threads and a network of function calls: writes from anywhere, failover, images.
#include "store/consensus/consensus.h"

#include "base/temporary_directory.h"

#include <doctest/doctest.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <map>
#include <mutex>
#include <set>
#include <sstream>
#include <thread>

using namespace neuwerk;
using namespace neuwerk::consensus;

namespace {

// Keeps its commands, and writes them as lines into an image.
class Lines final : public StateMachine {
public:
	void become(const Lines &other)
	{
		commands_ = other.commands();
		index_ = other.index_.load();
		term_ = other.term_.load();
		members_ = other.members_;
	}
	std::atomic<int> failing_images = 0;
	std::vector<std::string> commands() const
	{
		const std::lock_guard lock(mutex_);
		return commands_;
	}
	Index applied_index() const override
	{
		return index_;
	}
	Term applied_term() const override
	{
		return term_;
	}
	const Configuration &configuration() const override
	{
		return members_;
	}
	Result<std::vector<Result<Index>>> apply(std::span<const Entry> entries) override
	{
		const std::lock_guard lock(mutex_);
		std::vector<Result<Index>> outcomes;
		for (const Entry &entry : entries) {
			index_ = entry.index;
			term_ = entry.term;
			if (entry.configuration)
				members_ = *entry.configuration;
			if (!entry.command.empty())
				commands_.emplace_back(entry.command);
			outcomes.push_back(entry.index);
		}
		return outcomes;
	}
	Result<> make_durable() override
	{
		return {};
	}
	Result<> bootstrap(const Configuration &members) override
	{
		members_ = members;
		if (index_ == 0)
			index_ = term_ = 1;
		return {};
	}
	Result<Image> make_image(const std::string &path) override
	{
		const std::lock_guard lock(mutex_);
		std::ofstream file(path);
		if (failing_images-- > 0)
			return fail(ErrorKind::corrupt, "a damaged row");
		file << index_ << ' ' << term_ << ' ' << members_.voters.size();
		for (const auto *list : {&members_.voters, &members_.learners})
			for (const NodeId node : *list)
				file << ' ' << node;
		file << '\n';
		for (const std::string &command : commands_)
			file << command << '\n';
		return Image{path, index_, term_, members_, "image of " + std::to_string(index_), 0};
	}
	Result<Image> examine(const std::string &path) const override
	{
		std::ifstream file(path);
		return read_head(file, path);
	}
	Result<> install(const std::string &path) override
	{
		const std::lock_guard lock(mutex_);
		std::ifstream file(path);
		const Image image = read_head(file, path);
		members_ = image.configuration;
		index_ = image.index;
		term_ = image.term;
		commands_.clear();
		for (std::string line; std::getline(file, line);)
			commands_.push_back(line);
		return {};
	}
	Result<> tidy_up(bool) override
	{
		return {};
	}

private:
	static Image read_head(std::ifstream &file, const std::string &path)
	{
		std::string head;
		std::getline(file, head);
		std::istringstream words(head);
		Image image{.path = path, .configuration = {}, .sha256 = {}};
		std::size_t voter_count = 0;
		words >> image.index >> image.term >> voter_count;
		Configuration &members = image.configuration;
		for (NodeId node = 0; words >> node;)
			(members.voters.size() < voter_count ? members.voters : members.learners)
				.push_back(node);
		return image;
	}

	mutable std::mutex mutex_;
	std::vector<std::string> commands_;
	std::atomic<Index> index_ = 0;
	std::atomic<Term> term_ = 0;
	Configuration members_;
};

class Cluster {
public:
	Cluster() = default;
	~Cluster()
	{
		for (auto &[id, node] : nodes)
			if (node.engine)
				node.engine->stop(); // from here on nobody sends
	}
	Cluster(const Cluster &) = delete;
	Cluster &operator=(const Cluster &) = delete;

	struct Node {
		Lines machine;
		std::shared_ptr<ConsensusEngine> engine;
		bool fresh = true;
		std::atomic<std::uint64_t> free_bytes =
			4; // of its disk; 4 are enough, without one it is full
	};
	void start(NodeId id, bool adopt = false)
	{
		auto opened = open(id, adopt);
		REQUIRE_MESSAGE(opened, (opened ? "" : opened.error().what));
		nodes[id].fresh = false;
		const std::lock_guard lock(mutex);
		nodes[id].engine = std::move(*opened);
	}
	// Returns when its files are closed: a message under way may hold the engine a little longer.
	void drop(NodeId id)
	{
		std::shared_ptr<ConsensusEngine> engine;
		{
			const std::lock_guard lock(mutex);
			engine.swap(nodes[id].engine);
		}
		const std::weak_ptr<ConsensusEngine> gone = engine;
		engine.reset();
		await([&] { return gone.expired(); });
	}
	std::string refusal(NodeId id)
	{
		const auto opened = open(id, true);
		return opened ? "" : opened.error().what;
	}
	// The machine and the files of a node that is down become another's.
	void rename(NodeId from, NodeId to)
	{
		nodes[from].engine->stop();
		drop(from);
		nodes[to].machine.become(nodes[from].machine);
		nodes[to].fresh = false;
		std::filesystem::rename(directory + "/" + std::to_string(from),
					directory + "/" + std::to_string(to));
	}
	Result<std::unique_ptr<ConsensusEngine>> open(NodeId id, bool adopt)
	{
		Node &node = nodes[id];
		const std::string home = directory + "/" + std::to_string(id);
		std::filesystem::create_directories(home);
		Options options{.log_path = home + "/raft.db", .fresh = node.fresh};
		options.bootstrap = id == 1;
		options.self = id;
		options.adopt = adopt;
		options.synced = false;
		options.limits.trailing_entries = 4;
		options.limits.compact_entries = 8;
		options.limits.free_bytes_min = 4;
		options.free_bytes = [&node](const std::string &) {
			return std::optional<std::uint64_t>(node.free_bytes);
		};
		options.timing = {std::chrono::milliseconds(50), std::chrono::milliseconds(250),
				  std::chrono::seconds(20)};
		options.send = [this](Message message) { deliver(std::move(message)); };
		options.fail_stop = [](const Error &error) { FAIL(error.what); };
		return open_engine(options, node.machine);
	}
	// As if its process were gone, without a farewell.
	void cut_off(NodeId id, bool off)
	{
		const std::lock_guard lock(mutex);
		if (off)
			cut.insert(id);
		else
			cut.erase(id);
	}
	NodeId leader(NodeId except = 0)
	{
		for (;;) {
			for (auto &[id, node] : nodes)
				if (id != except && node.engine && node.engine->status().role == Role::leader)
					return id;
			std::this_thread::yield();
		}
	}
	Result<Index> propose(NodeId id, std::string command)
	{
		std::promise<Result<Index>> promise;
		auto answer = promise.get_future();
		nodes[id].engine->propose(std::move(command), [&promise](Result<Index> outcome) {
			promise.set_value(std::move(outcome));
		});
		return answer.get();
	}
	// Until a leader is there for it.
	void must_propose(NodeId id, const std::string &command)
	{
		while (!propose(id, command))
			std::this_thread::yield();
	}
	template <typename Condition>
	static void await(const Condition &holds)
	{
		while (!holds())
			std::this_thread::yield();
	}
	void join(NodeId id)
	{
		start(id);
		REQUIRE(nodes[leader()].engine->change_members({{MemberChange::Kind::add_learner, id}}));
		await([&] { return nodes[id].engine->status().configuration.holds(id); });
		await([&] {
			return bool(nodes[leader()].engine->change_members(
				{{MemberChange::Kind::add_voter, id}}));
		});
		await([&] { return nodes[id].engine->status().configuration.votes(id); });
	}

	const TemporaryDirectory temporary; // goes last
	const std::string &directory = temporary.path();
	std::map<NodeId, Node> nodes;
	std::mutex mutex;
	std::set<NodeId> cut;
	bool loses_reads = false;
	std::vector<std::string> lost_reads; // their contexts

private:
	void deliver(Message message)
	{
		std::shared_ptr<ConsensusEngine> from, to;
		{
			const std::lock_guard lock(mutex);
			if (cut.contains(message.from) || cut.contains(message.to))
				return;
			if (loses_reads && message.kind == MessageKind::read_index)
				return lost_reads.push_back(message.context);
			from = nodes[message.from].engine;
			to = nodes[message.to].engine;
		}
		if (!to || !from || !validate(message, message.from, message.to))
			return;
		std::string path;
		if (message.snapshot) {
			const auto image = from->image_path(message.snapshot->token);
			if (image) {
				path = *image + ".of-" + std::to_string(message.to);
				std::filesystem::copy_file(*image, path,
							   std::filesystem::copy_options::overwrite_existing);
			}
			from->report_snapshot(message.to, image.has_value());
			if (!image)
				return;
		}
		to->receive(std::move(message), path);
	}
};

} // namespace

TEST_CASE("three nodes: a new one starts from an image, a follower's write comes back to it, reads are fresh")
{
	Cluster cluster;
	cluster.start(1);
	for (int i = 0; i < 40; i++)
		REQUIRE(cluster.propose(1, "early " + std::to_string(i)));
	cluster.join(2);
	cluster.join(3);
	cluster.must_propose(3, "from a follower");
	CHECK(cluster.nodes[3].machine.commands().back() == "from a follower");
	CHECK(cluster.nodes[3].machine.commands().size() == 41);
	REQUIRE(cluster.nodes[2].engine->read_barrier());
	CHECK(cluster.nodes[2].machine.commands().back() == "from a follower");
	const Status status = cluster.nodes[cluster.leader()].engine->status();
	CHECK(status.members.size() == 3);
	CHECK(status.configuration.voters == std::vector<NodeId>{1, 2, 3});
}

TEST_CASE("an image that cannot be made leaves no file, and is tried again")
{
	Cluster cluster;
	cluster.start(1);
	for (int i = 0; i < 40; i++)
		REQUIRE(cluster.propose(1, "early " + std::to_string(i)));
	cluster.nodes[1].machine.failing_images = 1;
	cluster.join(2);
	CHECK(cluster.nodes[1].machine.failing_images < 0);
	CHECK_FALSE(std::filesystem::exists(cluster.directory + "/1/image-1.db"));
}

TEST_CASE("a read that is asked for again is another one to the leader")
{
	Cluster cluster;
	cluster.start(1);
	cluster.join(2);
	cluster.join(3);
	const NodeId follower = cluster.leader() == 2 ? 3 : 2;
	const auto lose = [&](bool loses) {
		const std::lock_guard lock(cluster.mutex);
		cluster.loses_reads = loses;
		return std::set(cluster.lost_reads.begin(), cluster.lost_reads.end()).size();
	};
	(void)lose(true);
	auto read = std::async([&] { return cluster.nodes[follower].engine->read_barrier(); });
	Cluster::await([&] {
		const std::lock_guard lock(cluster.mutex);
		return cluster.lost_reads.size() >= 3;
	});
	CHECK(lose(false) == cluster.lost_reads.size());
	CHECK(read.get());
}

TEST_CASE("an image that is not what its message says is left out, and the next one is taken")
{
	Cluster cluster;
	cluster.start(2); // waits for a leader: the test, which does not listen
	cluster.cut_off(2, true);
	Cluster::Node &node = cluster.nodes[2];
	for (const SnapshotInfo &said : {SnapshotInfo{10, 2, {.voters = {1, 2}}, "wrong-index"},
					 SnapshotInfo{9, 1, {.voters = {1, 2}}, "wrong-term"},
					 SnapshotInfo{9, 2, {.voters = {1, 2, 3}}, "wrong-members"},
					 SnapshotInfo{9, 2, {.voters = {1, 2}}, "right"}}) {
		CHECK(node.machine.applied_index() == 0);
		const std::string path = cluster.directory + "/image-" + said.token;
		std::ofstream(path) << "9 2 2 1 2\nheld\n";
		Message message{.kind = MessageKind::snapshot, .from = 1, .to = 2, .term = 2};
		message.snapshot = said;
		node.engine->receive(std::move(message), path);
		Cluster::await([&] { return !std::filesystem::exists(path); }); // its turn is over
	}
	Cluster::await([&] { return node.engine->status().applied_index == 9; });
	CHECK(node.machine.commands() == std::vector<std::string>{"held"});
}

TEST_CASE("a node alone goes on under a new id with all it has; one among others may not")
{
	Cluster cluster;
	cluster.start(1);
	REQUIRE(cluster.propose(1, "standalone"));
	cluster.rename(1, 5);
	cluster.start(5, true);
	REQUIRE(cluster.propose(5, "in a cluster"));
	CHECK(cluster.nodes[5].machine.commands().size() == 2);
	CHECK(cluster.nodes[5].engine->status().configuration.voters == std::vector<NodeId>{5});
	cluster.join(2);
	cluster.rename(5, 6);
	CHECK(cluster.refusal(6).find("member of a cluster") != std::string::npos);
}

TEST_CASE("a leader that is cut off is replaced, acknowledges nothing more, and follows when it is back")
{
	Cluster cluster;
	cluster.start(1);
	cluster.join(2);
	cluster.join(3);
	const NodeId old = cluster.leader();
	cluster.must_propose(old, "before");
	cluster.cut_off(old, true);
	const NodeId next = cluster.leader(old);
	cluster.must_propose(next, "after");
	Cluster::await([&] { return cluster.nodes[old].engine->status().role != Role::leader; });
	CHECK_FALSE(cluster.propose(old, "lost"));
	cluster.cut_off(old, false);
	Cluster::await([&] { return cluster.nodes[old].machine.commands().size() == 2; });
	CHECK(cluster.nodes[old].machine.commands() == cluster.nodes[next].machine.commands());
}

TEST_CASE("a leader that stops hands over first; a restarted node goes on with its own log")
{
	Cluster cluster;
	cluster.start(1);
	cluster.join(2);
	cluster.join(3);
	const NodeId old = cluster.leader();
	cluster.must_propose(old, "one");
	cluster.nodes[old].engine->stop();
	const NodeId next = cluster.leader(old);
	cluster.must_propose(next, "two");
	cluster.cut_off(old, true);
	cluster.drop(old);
	cluster.cut_off(old, false);
	cluster.start(old);
	Cluster::await([&] { return cluster.nodes[old].machine.commands().size() == 2; });
	CHECK(cluster.nodes[old].engine->status().configuration.voters.size() == 3);
}

TEST_CASE("what a leader is given while it hands over is done by the next one")
{
	Cluster cluster;
	cluster.start(1);
	cluster.join(2);
	cluster.join(3);
	for (int round = 0; round < 20; round++) {
		const NodeId old = cluster.leader();
		cluster.must_propose(old, "before");
		auto transferred = std::async(std::launch::async, [&] {
			return bool(cluster.nodes[old].engine->transfer_leadership(0));
		});
		for (int i = 0; i < 50 || cluster.nodes[old].engine->status().role == Role::leader; i++) {
			const auto written = cluster.propose(old, "meanwhile");
			REQUIRE_MESSAGE(written, (written ? "" : written.error().what));
		}
		CHECK(transferred.get());
	}
}

TEST_CASE(
	"a leader whose disk fills up lets another one lead, unasked, and goes on storing what that one says")
{
	Cluster cluster;
	cluster.start(1);
	cluster.join(2);
	cluster.join(3);
	const NodeId old = cluster.leader();
	cluster.nodes[old].free_bytes = 1;
	const NodeId next = cluster.leader(old);
	cluster.must_propose(next, "elsewhere");
	Cluster::await([&] { return cluster.nodes[old].machine.commands().size() == 1; });
	const auto refused = cluster.propose(old, "its own");
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::resource_exhausted);
	CHECK_FALSE(cluster.nodes[old].engine->status().accepts_writes);
}

TEST_CASE("a follower without any room declines entries instead of dying of them, and catches up by itself")
{
	Cluster cluster;
	cluster.start(1);
	cluster.join(2);
	cluster.join(3);
	const NodeId leader = cluster.leader();
	const NodeId full = leader == 2 ? 3 : 2;
	cluster.nodes[full].free_bytes = 0;
	for (int i = 0; i < 20; i++) // the log of the others begins behind what it needs
		cluster.must_propose(leader, "without it");
	CHECK(cluster.nodes[full].machine.commands().empty());
	CHECK(cluster.nodes[full].engine->status().disk.free_bytes == 0U);
	cluster.nodes[full].free_bytes = 4;
	Cluster::await([&] { return cluster.nodes[full].machine.commands().size() >= 20; });
}

TEST_CASE("a read that needs entries which a full disk cannot take fails without a timeout")
{
	Cluster cluster;
	cluster.start(1);
	cluster.join(2);
	cluster.join(3);
	const NodeId leader = cluster.leader();
	auto &full = cluster.nodes[leader == 2 ? 3 : 2];
	full.free_bytes = 0;
	cluster.must_propose(leader, "without it");
	Cluster::await([&] {
		const auto read = full.engine->read_barrier();
		return !read && read.error().what.starts_with("read: the disk of this node is full");
	});
}

TEST_CASE("a full disk is passed over when leadership changes hands")
{
	Cluster cluster;
	cluster.start(1);
	cluster.join(2);
	cluster.join(3);
	const NodeId old = cluster.leader();
	const NodeId full = old == 3 ? 2 : 3;
	cluster.nodes[full].free_bytes = 1;
	cluster.nodes[old].free_bytes = 1;
	const NodeId only = 6 - old - full;
	Cluster::await([&] { return cluster.nodes[only].engine->status().role == Role::leader; });
	cluster.must_propose(only, "there is room here");
	CHECK(cluster.nodes[only].engine->status().leader_change_count > 0);
	CHECK(cluster.nodes[only].engine->status().disk.writes.count > 0);
}
