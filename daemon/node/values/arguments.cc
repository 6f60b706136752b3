#include "daemon/node/values/arguments.h"

#include "storage/types/collection.h"

namespace torc::node {

std::string pack_words(const Arguments& arguments, size_t first) {
  size_t bytes = 0;
  for (size_t i = first; i < arguments.size(); ++i) bytes += arguments[i].size() + 2;
  storage::CollectionWriter list(bytes);
  for (size_t i = first; i < arguments.size(); ++i) list.add(arguments[i]);
  return list.take();
}

UnpackedWords::UnpackedWords(std::string_view packed) : packed_(packed) {
  const auto words = storage::decode_collection(packed);
  if (!words) return;
  spans_.reserve(words->size());
  for (const std::string_view word : *words)
    spans_.push_back({static_cast<size_t>(word.data() - packed.data()), word.size()});
}

}  // namespace torc::node
