#include "daemon/rdb/decompressor.h"

#include <lz4frame.h>
#include <zstd.h>

#include <cstdint>
#include <format>
#include <span>
#include <utility>

#include "storage/common/fixed_bytes.h"

namespace torc::rdb {

class Decompressor::Codec {
 public:
  struct Progress {
    size_t read = 0;
    size_t written = 0;
    bool has_ended = false;
  };

  virtual ~Codec() = default;
  // The error is the library's word for it.
  virtual std::expected<Progress, std::string> run(std::string_view from, std::span<char> to) = 0;
};

namespace {

constexpr size_t kBlockBytes = 64 << 10;

class Lz4Codec final : public Decompressor::Codec {
 public:
  Lz4Codec() { LZ4F_createDecompressionContext(std::out_ptr(context_), LZ4F_VERSION); }

  std::expected<Progress, std::string> run(std::string_view from, std::span<char> to) override {
    size_t read = from.size();
    size_t written = to.size();
    const size_t result =
        LZ4F_decompress(context_.get(), to.data(), &written, from.data(), &read, nullptr);
    if (LZ4F_isError(result) != 0) return std::unexpected(LZ4F_getErrorName(result));
    return Progress{read, written, result == 0};
  }

 private:
  std::unique_ptr<LZ4F_dctx, decltype(&LZ4F_freeDecompressionContext)> context_{
      nullptr, LZ4F_freeDecompressionContext};
};

class ZstdCodec final : public Decompressor::Codec {
 public:
  std::expected<Progress, std::string> run(std::string_view from, std::span<char> to) override {
    ZSTD_inBuffer in{from.data(), from.size(), 0};
    ZSTD_outBuffer out{to.data(), to.size(), 0};
    const size_t result = ZSTD_decompressStream(context_.get(), &out, &in);
    if (ZSTD_isError(result) != 0) return std::unexpected(ZSTD_getErrorName(result));
    return Progress{in.pos, out.pos, result == 0};
  }

 private:
  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context_{ZSTD_createDCtx(), ZSTD_freeDCtx};
};

}  // namespace

Decompressor::Decompressor(Input::Source source)
    : file_(std::move(source), [](size_t) { return true; }) {}

Decompressor::~Decompressor() = default;

std::expected<std::string_view, std::string> Decompressor::next() {
  if (!std::exchange(has_begun_, true)) {
    if (auto read = read_envelope(); !read) return std::unexpected(read.error());
  }
  while (codec_) {
    auto plain = decompress();
    if (!plain || !plain->empty()) return plain;
  }
  refill();
  return std::exchange(unread_, {});
}

std::expected<void, std::string> Decompressor::read_envelope() {
  constexpr uint8_t kVersion = 1;
  constexpr uint8_t kLz4 = 1;
  constexpr uint8_t kZstd = 2;
  constexpr uint8_t kRdbFile = 1;

  refill();
  is_compressed_ = unread_.starts_with(kCompressedFileMark);
  if (!is_compressed_) return {};
  storage::FixedReader envelope(unread_.substr(kCompressedFileMark.size()));
  const auto version = envelope.take<uint8_t>();
  const auto codec = envelope.take<uint8_t>();
  const auto reserved = envelope.take<uint8_t>();
  const auto content = envelope.take<uint8_t>();
  if (!envelope.is_sound()) return std::unexpected(kEndsTooEarly);
  if (version != kVersion || reserved != 0 || content != kRdbFile)
    return std::unexpected("torc does not know its kind of compressed file");

  if (codec == kLz4) {
    codec_ = std::make_unique<Lz4Codec>();
  } else if (codec == kZstd) {
    codec_ = std::make_unique<ZstdCodec>();
  } else {
    return std::unexpected(std::format("torc does not know its codec {}", codec));
  }
  unread_ = envelope.rest();
  plain_.resize(kBlockBytes);
  return {};
}

// Returns no bytes if the codec has only taken some in.
std::expected<std::string_view, std::string> Decompressor::decompress() {
  refill();
  const auto progress = codec_->run(unread_, plain_);
  if (!progress) return std::unexpected("it cannot be decompressed: " + progress.error());
  if (progress->has_ended) {
    codec_.reset();
  } else if (progress->read == 0 && progress->written == 0) {
    return std::unexpected(kEndsTooEarly);
  }
  unread_.remove_prefix(progress->read);
  return std::string_view(plain_).substr(0, progress->written);
}

void Decompressor::refill() {
  if (!unread_.empty()) return;
  block_ = file_.up_to(kBlockBytes);
  unread_ = block_;
}

}  // namespace torc::rdb
