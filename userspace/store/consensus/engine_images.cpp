// Images for followers that lag behind the log: made beside the engine's thread, offered to the driver.
#include "base/log.h"
#include "base/text.h"
#include "store/consensus/engine.h"

#include <filesystem>
#include <system_error>
#include <utility>

namespace neuwerk::consensus {

namespace {

constexpr std::string_view image_prefix = "image-";

} // namespace

void Engine::make_image()
{
	if (is_imaging_ || !driver_->wants_image() || std::chrono::steady_clock::now() < next_image_ ||
	    !has_room())
		return;
	is_imaging_ = true;
	if (imaging_.joinable())
		imaging_.join(); // it has offered its image, so it is at its end
	const std::string path = text(directory_, image_prefix, ++image_count_, ".db");
	imaging_ = std::thread([this, path] {
		auto image = machine_.make_image(path);
		if (!image)
			remove_file(path);
		(void)post([this, image = std::move(image)](bool works) mutable {
			if (works)
				offer(std::move(image));
		});
	});
}

void Engine::offer(Result<Image> image)
{
	is_imaging_ = false;
	if (!image) {
		log::warning(text("image for a follower: ", image.error().what));
		next_image_ = std::chrono::steady_clock::now() + image_pause_;
		image_pause_ = std::min(2 * image_pause_, image_longest_pause);
		return;
	}
	image_pause_ = image_first_pause;
	driver_->offer_image(*image);
	std::optional<Image> old;
	{
		const std::lock_guard lock(mutex_);
		old = std::exchange(image_, std::move(*image));
	}
	if (old)
		remove_file(old->path); // whoever sends it has it open
}

std::optional<std::string> Engine::image_path(const std::string &token) const
{
	const std::lock_guard lock(mutex_);
	if (!image_ || image_->sha256 != token)
		return std::nullopt;
	return image_->path;
}

// Of the run before.
void Engine::remove_images() const
{
	std::error_code error;
	for (const auto &entry : std::filesystem::directory_iterator(directory_, error))
		if (entry.path().filename().string().starts_with(image_prefix))
			remove_file(entry.path());
}

void Engine::remove_file(const std::string &path)
{
	std::error_code error;
	std::filesystem::remove(path, error);
	if (error)
		log::warning(text("remove: ", path, ": ", error.message()));
}

} // namespace neuwerk::consensus
