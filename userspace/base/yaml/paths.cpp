// Tracks the path of each parser event.
#include "base/yaml/paths.h"

#include "base/text.h"
#include "base/yaml/tree.h"

namespace neuwerk::yaml {

namespace {

class PathTracker {
public:
	PathTracker(std::size_t depth, const std::function<void(const PathNode &)> &visit)
	    : depth_(depth), visit_(visit)
	{
	}

	void begin(const Event &event)
	{
		Frame frame{{{}, event.type, event.mark, event.mark, {}, {}, event.value.size()},
			    path_.size(),
			    true};
		if (!frames_.empty()) {
			Frame &parent = frames_.back();
			const std::size_t index = parent.node.size++;
			if (index == 0)
				parent.node.first_child = event.mark;
			frame.is_visited = parent.is_visited && frames_.size() <= depth_;
			if (frame.is_visited && parent.node.type == Event::Type::sequence) {
				path_ += text('[', index, ']');
			} else if (frame.is_visited && index % 2 == 0) {
				key_ = event.value;
				key_mark_ = event.mark;
				frame.is_visited = false;
			} else if (frame.is_visited) {
				path_.append(path_.empty() ? "" : ".").append(key_);
				frame.node.key = key_mark_;
			}
		}
		frames_.push_back(frame);
	}

	void end(Mark mark)
	{
		Frame &frame = frames_.back();
		frame.node.path = path_;
		frame.node.end = mark;
		if (frame.is_visited)
			visit_(frame.node);
		path_.resize(frame.parent_path_bytes);
		frames_.pop_back();
	}

	[[nodiscard]] std::size_t open_count() const
	{
		return frames_.size();
	}

private:
	struct Frame {
		PathNode node;
		std::size_t parent_path_bytes;
		bool is_visited;
	};

	std::size_t depth_;
	const std::function<void(const PathNode &)> &visit_;
	std::vector<Frame> frames_;
	std::string path_, key_;
	Mark key_mark_;
};

} // namespace

Result<> visit_paths(Parser &parser, std::size_t depth, const std::function<void(const PathNode &)> &visit)
{
	using enum Event::Type;
	PathTracker tracker(depth, visit);
	while (tracker.open_count() <= tree_depth_limit_count) {
		const auto event = NW_TRY(parser.next());
		if (event.type == stream_end)
			return {};
		if (event.type == document)
			continue;
		if (event.type != collection_end)
			tracker.begin(event);
		if (event.type != sequence && event.type != mapping)
			tracker.end(event.mark);
		if (tracker.open_count() == 0)
			return {};
	}
	return fail(ErrorKind::invalid_argument, "the document is nested too deeply");
}

} // namespace neuwerk::yaml
