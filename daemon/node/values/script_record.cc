#include "daemon/node/values/script_record.h"

#include <absl/strings/escaping.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>

#include "storage/types/stored_scripts.h"

namespace torc::node {
namespace {

constexpr char kLoaded = 'L';
constexpr char kEvaluated = 'E';

}  // namespace

pb::StepOutcome keep_script(const pb::Step& step, Key& key) {
  pb::StepOutcome outcome;
  storage::Elements entries =
      storage::script_entries_in(key.state.value ? *key.state.value : std::string_view());
  const std::string added = (step.is_for_good() ? kLoaded : kEvaluated) + step.script();
  const auto known = std::ranges::find_if(
      entries, [&](std::string_view entry) { return entry.substr(1) == step.script(); });
  if (known != entries.end()) {
    if (known->front() == kLoaded || *known == added) return outcome;
    entries.erase(known);
  }
  entries.emplace_back(added);

  size_t bytes = 0;
  size_t evaluated = 0;
  for (const std::string_view entry : entries) {
    bytes += entry.size();
    evaluated += entry.front() == kEvaluated;
  }
  storage::CollectionWriter kept;
  for (const std::string_view entry : entries) {
    const bool is_crowded = evaluated > kEvaluatedScriptsMax || bytes > kAllScriptsBytesMax;
    if (is_crowded && entry.front() == kEvaluated) {
      bytes -= entry.size();
      --evaluated;
    } else {
      kept.add(entry);
    }
  }
  if (bytes > kAllScriptsBytesMax) {
    outcome.set_error("the loaded scripts would have more than " +
                      std::to_string(kAllScriptsBytesMax >> 20) +
                      " MiB: SCRIPT FLUSH removes them");
    return outcome;
  }
  key.state = {.value = kept.take()};
  key.is_written = true;
  return outcome;
}

std::string sha_of(std::string_view text) {
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  return absl::BytesToHexString({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

}  // namespace torc::node
