// KeyReader: reads keys from a daemon or a Redis, in pipelines. The content and the expiry of a key
// are of one moment, unless it is a stream or too large for one answer. Those are read in pages,
// and have every element that was there all the while. It asks only for reads. One thread.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/ctl/client.h"
#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/transfer/dialect.h"
#include "daemon/ctl/transfer/key_piece.h"
#include "daemon/ctl/transfer/stream_reader.h"

namespace torc::ctl {

enum class Server { kTorc, kRedis };

// The flaw of a key that has changed each time while it was read.
constexpr std::string_view kKeepsChanging = "it keeps changing";

struct KeyContent {
  enum class State {
    kFound,
    kGone,       // deleted or expired since the scan
    kOtherType,  // than it was read as
    kChanged,    // while it was read
    kPaged,      // no single answer is to hold it
    kFailed,
  };

  std::string_view key;
  State state = State::kChanged;
  std::string type = "string";       // as TYPE answers
  size_t bytes = 0;                  // an estimate; 0: unknown
  Words elements{};                  // as for give_key()
  std::vector<uint64_t> expiries{};  // likewise, but with the lead
  long long expires_at_ms = -1;      // as PEXPIRETIME answers; negative: never
  std::string flaw{};                // why it has failed
};

class KeyReader {
 public:
  KeyReader(Dialect& dialect, Server server, bool strings_only = false)
      : dialect_(dialect),
        client_(dialect.client()),
        server_(server),
        strings_only_(strings_only),
        lead_(client_) {}

  // Gives these keys of the client's database to the sink, in their order; one that is gone has the
  // type "none". An error is about the server or the sink, not about a key.
  Outcome read(const WordViews& keys, const KeySink& sink);

  size_t left_out() const { return left_out_; }         // by `strings_only`
  uint64_t lead_ms() const { return lead_.used_ms(); }  // what was taken off the expiries

 private:
  using Commands = std::vector<WordViews>;

  Outcome read_group(std::span<KeyContent> contents, const KeySink& sink);
  Outcome read_types(const std::vector<KeyContent*>& keys);
  Outcome read_contents(const std::vector<KeyContent*>& keys);
  // Reads the expiries of fields, and fails sets of which a member has one.
  Outcome check_elements(const std::vector<KeyContent*>& keys);
  Commands commands_for(const KeyContent& content) const;
  // `replies` are those to commands_for().
  void take(std::span<const Reply> replies, KeyContent& content) const;
  Outcome give(KeyContent& content, const KeySink& sink);
  // Leaves it paged if the sink has got it, and else gone or failed.
  Outcome give_paged(KeyContent& content, const KeySink& sink);
  std::expected<PagesEnd, std::string> read_string(std::string_view key, PieceCutter& cutter);
  std::expected<PagesEnd, std::string> read_list(KeyContent& content, PieceCutter& cutter);
  std::expected<PagesEnd, std::string> read_pages(KeyContent& content, PieceCutter& cutter);
  Outcome take_lead_from_fields(KeyContent& content);
  KeyPiece head_of(const KeyContent& content) const;
  std::expected<std::optional<long long>, std::string> expiry_of(long long at_ms);

  Dialect& dialect_;
  Client& client_;
  const Server server_;
  const bool strings_only_;
  ExpiryLead lead_;
  size_t left_out_ = 0;
  std::optional<size_t> assumed_bytes_;  // of a key whose size is unknown, by the last group
};

// Whether the error says that the disks of a daemon cannot give what was asked for.
bool is_unreadable(std::string_view error);

}  // namespace torc::ctl
