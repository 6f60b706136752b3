// KeyWriter: stores pieces at a daemon or a Redis, in pipelines. A key is replaced in one step or
// not at all: a small one in a transaction, a large one or a stream by building it under its
// staging key and renaming that. Writing a key again removes what an interrupted writer has staged.
// Full groups of small keys are written side by side; the writes of one key keep their order.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "daemon/ctl/client.h"
#include "daemon/ctl/transfer/key_piece.h"
#include "daemon/ctl/write_pool.h"

namespace torc::ctl {

// Whether the error is about this key, and not about the state of the cluster.
bool is_refusal(const KeyPiece& last, std::string_view error);

class KeyWriter {
 public:
  // Called once for each key, in their order, with its last piece and its flaw or the server's
  // error; that is empty if the key is stored. Its failure is that of add() or flush().
  using Report = std::function<Outcome(const KeyPiece& last, const std::string& error)>;
  // kDryRun writes nothing, and reports what the server is known to refuse. kMirror deletes
  // the key that a refused one was to replace, so that no outdated value stays.
  enum class Mode { kWrite, kDryRun, kMirror };

  KeyWriter(Client& client, Report report, Mode mode = Mode::kWrite)
      : client_(client), report_(std::move(report)), mode_(mode) {}

  // The piece may wait for others, until flush(). Both leave the client in any database.
  Outcome add(KeyPiece piece);
  Outcome flush();

 private:
  struct Write {
    KeyPiece piece;
    bool is_staged = false;
    std::string error{};
    bool is_renamed = false;  // or that has failed
  };
  // The commands of one write in one round trip, as views of the write or of `words_`.
  using Step = std::vector<WordViews> (KeyWriter::*)(Write&);

  // By the hash of a key: whether it may end after its group. A collision only makes one wait.
  using GroupKeys = absl::flat_hash_map<size_t, bool>;

  std::vector<Write> take_group();
  Outcome send_group();
  Outcome write_in_order();
  Outcome report(const std::vector<Write>& group, const Outcome& stored);
  std::string beyond_limits(const KeyPiece& piece);
  Outcome store(std::vector<Write>& group);
  Outcome add_lead(std::vector<Write>& group);
  Outcome ask_first(std::vector<Write>& group);
  Outcome run(std::vector<Write>& group, Step step);
  std::vector<WordViews> probe(Write& write);
  std::vector<WordViews> fill(Write& write);
  std::vector<WordViews> conclude(Write& write);
  std::vector<WordViews> rename_again(Write& write);
  std::vector<WordViews> remove_failed(Write& write);
  std::string_view keep(std::string word) { return words_.emplace_back(std::move(word)); }

  Client& client_;
  const Report report_;
  const Mode mode_;
  std::vector<Write> waiting_;  // of one database
  GroupKeys waiting_keys_;
  std::deque<GroupKeys> sent_keys_;  // of the groups in the pool
  size_t bytes_ = 0;                 // of those that wait
  size_t staged_bytes_ = 0;          // of the keys that the next group renames
  std::string earlier_error_;        // of the key whose last piece is still to come
  std::deque<std::string> words_;
  std::optional<bool> is_redis_;
  WritePool pool_{client_};
};

}  // namespace torc::ctl
