#include "daemon/ctl/transfer/rdb_import.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ranges>
#include <string>
#include <utility>

#include "daemon/ctl/transfer/progress.h"
#include "daemon/ctl/transfer/stream_builder.h"
#include "daemon/rdb/bitmap.h"
#include "daemon/rdb/file_reader.h"
#include "daemon/rdb/value_reader.h"
#include "storage/types/collection.h"

namespace torc::ctl {
namespace {

class RdbImport {
 public:
  // Without a sink it only checks.
  RdbImport(std::FILE* file, uint32_t database, const KeySink& sink)
      : file_(file), chosen_(database), is_check_(!sink), sink_(sink ? sink : drop) {}

  Outcome read() {
    std::string place;
    while (given_ && place.empty()) {
      const std::optional<rdb::FileItem> item = reader_.next();
      if (!item) break;
      take(*item);
      if (input_.failed())
        place = ", " + key_text(item->name, static_cast<uint32_t>(item->database));
    }
    if (!is_check_) {
      for (const std::string& notice : reader_.notices()) print_notice(notice);
    }
    if (!given_ || !input_.failed()) return given_;
    return std::unexpected("byte " + std::to_string(input_.offset()) + place + ": " +
                           input_.error() + (is_check_ ? "; nothing is imported" : ""));
  }

 private:
  static Outcome drop(const KeyPiece& /*piece*/) { return {}; }

  std::string_view next_block() {
    const size_t got = std::fread(block_.data(), 1, block_.size(), file_);
    if (std::ferror(file_) != 0)
      input_.fail(std::string("it cannot be read: ") + std::strerror(errno));
    return {block_.data(), got};
  }

  void take(const rdb::FileItem& item) {
    if (item.kind == rdb::FileItem::Kind::kFunctions) {
      given_ = sink_(library_piece(item.name));
      return;
    }
    if (chosen_ != 0 && item.database != 0 && item.database != chosen_)
      return input_.fail("the address names database " + std::to_string(chosen_));
    const auto type = rdb::type_of(item.code).value_or(rdb::ValueType::kString);
    const KeyPiece head{.database = std::max(chosen_, static_cast<uint32_t>(item.database)),
                        .key = item.name,
                        .type = std::string(storage::name_of(type))};
    std::optional<long long> at_ms;
    if (item.expires_at_ms) at_ms = std::max<int64_t>(*item.expires_at_ms, 1);
    if (item.code == rdb::Code::kBitmap) {
      take_bitmap(head, at_ms);
    } else {
      take_value(head, item.code, type, at_ms);
    }
  }

  void take_value(const KeyPiece& head, rdb::Code code, rdb::ValueType type,
                  std::optional<long long> at_ms) {
    PieceCutter cutter(head, sink_);
    std::string flaw = is_staging_key(head.key) ? kIsStagingKey : "";
    Words words;  // of the last element
    const auto add = [&](const rdb::Element& element) {
      if (is_check_ || !flaw.empty() || !given_) return;
      words = words_of(type, element);
      if (head.is_compound()) given_ = cutter.add_elements(words, {&element.expiry_ms, 1});
    };
    VisitedStream stream(head.key, cutter);
    std::string why = rdb::read_value(input_, code, add, stream, reader_.templates());
    if (!why.empty()) flaw = std::move(why);
    if (given_) given_ = stream.outcome();
    if (!given_) return;
    if (input_.failed()) {
      given_ = cutter.abandon();
    } else if (!flaw.empty()) {
      given_ = cutter.abandon(flaw);
    } else if (!words.empty() || type == rdb::ValueType::kStream) {  // Redis skips empty ones too
      given_ = head.is_compound() ? cutter.finish(at_ms)
                                  : give_key(head, std::move(words), at_ms, sink_);
    }
  }

  // A few bytes of a bitmap can stand for 512 MiB, so a large one is never unpacked as a whole.
  void take_bitmap(KeyPiece head, std::optional<long long> at_ms) {
    const rdb::Bitmap bitmap(input_);
    if (input_.failed()) return;
    const std::string flaw = is_staging_key(head.key) ? kIsStagingKey : bitmap.flaw();
    if (!flaw.empty()) {
      given_ = PieceCutter(std::move(head), sink_).abandon(flaw);
      return;
    }
    if (bitmap.size() <= kPieceBytesMax) {
      Words value = {bitmap.to_string()};
      if (!input_.failed()) given_ = give_key(std::move(head), std::move(value), at_ms, sink_);
      return;
    }
    head.is_in_parts = true;
    PieceCutter cutter(std::move(head), sink_);
    bitmap.visit_parts([&](size_t offset, std::string_view bytes) {
      if (given_) given_ = cutter.add_bytes(offset, bytes);
    });
    if (given_ && !input_.failed()) given_ = cutter.end_string(bitmap.size());
    if (given_) given_ = input_.failed() ? cutter.abandon() : cutter.finish(at_ms);
  }

  static Words words_of(rdb::ValueType type, const rdb::Element& element) {
    using enum rdb::ValueType;
    Words words;
    if (type == kSortedSet) words.push_back(storage::score_text(element.score));
    if (type != kString && type != kList) words.emplace_back(element.name);
    if (type != kSet && type != kSortedSet) words.emplace_back(element.value);
    return words;
  }

  std::FILE* const file_;
  const uint32_t chosen_;
  const bool is_check_;
  const KeySink sink_;
  Outcome given_;  // the first failure of the sink
  std::string block_ = std::string(64 << 10, '\0');
  rdb::FileReader reader_{[this] { return next_block(); },
                          [this](size_t) { return given_.has_value(); }};
  rdb::Input& input_ = reader_.input();
};

}  // namespace

bool is_rdb_file(std::FILE* file) {
  std::string start;
  const auto may_become = [&start](std::string_view mark) { return mark.starts_with(start); };
  while (std::ranges::any_of(rdb::kFileMarks, may_become) &&
         !std::ranges::contains(rdb::kFileMarks, start)) {
    const int byte = std::getc(file);
    if (byte == EOF) break;
    start += static_cast<char>(byte);
  }
  // The standard promises this for one byte, and glibc for any number.
  for (const char byte : std::views::reverse(start))
    std::ungetc(static_cast<unsigned char>(byte), file);
  return std::ranges::contains(rdb::kFileMarks, start);
}

Outcome read_rdb_file(std::FILE* file, uint32_t database, const KeySink& sink) {
  // Only the checksum at its end tells that a key has a wrong byte.
  if (const long begin = std::ftell(file); begin >= 0) {
    if (Outcome checked = RdbImport(file, database, {}).read(); !checked) return checked;
    if (std::fseek(file, begin, SEEK_SET) != 0) return std::unexpected(std::strerror(errno));
  }
  return RdbImport(file, database, sink).read();
}

}  // namespace torc::ctl
