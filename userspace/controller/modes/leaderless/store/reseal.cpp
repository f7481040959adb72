// Finds envelopes by their shape, so that the records of a newer release are resealed too.
#include "controller/modes/leaderless/store/reseal.h"

#include "base/json_fields.h"

namespace neuwerk::leaderless {

namespace json = boost::json;

void reseal(Content &content, const crypto::SealingKey &from, const crypto::SealingKey &to)
{
	for (auto &[record_key, value] : content) {
		// The parts of a policy revision have no slash in their keys, and no secrets.
		if (record_key.find('/') == std::string::npos ||
		    value.find("ciphertext") == std::string::npos)
			continue;
		if (const auto secret = crypto::unseal(from, value)) {
			value = crypto::seal(to, *secret);
			continue;
		}
		json::object fields = json_fields::object_of(value).value_or(json::object());
		for (auto &[name, field] : fields) {
			if (name != "private_key" && name != "sealed" && !name.ends_with("_envelope"))
				continue;
			const auto secret =
				crypto::unseal(from, field.is_string() ? std::string(field.get_string())
								       : json::serialize(field));
			if (!secret)
				continue;
			const std::string envelope = crypto::seal(to, *secret);
			field = field.is_string() ? json::value(envelope) : json::parse(envelope);
			value = json::serialize(fields);
		}
	}
}

} // namespace neuwerk::leaderless
