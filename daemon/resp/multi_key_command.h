// MultiKeyCommand: turns MGET, MSET, DEL, EXISTS and WATCH into requests, a step of keys at a time.
// A step is one transaction, as large as one may be, and is halved when the Node finds it too
// large; steps of size 1 are requests on single keys. It reads the keys from the session's input as
// they are needed, and is a part of the session's Action.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "daemon/resp/command_counts.h"
#include "daemon/resp/rendering.h"
#include "daemon/resp/wire.h"

namespace torc::resp {

struct Connection;

class MultiKeyCommand {
 public:
  enum class Verb : uint8_t { kGet, kExists, kSet, kDelete, kWatch };
  struct Part {
    node::Request request;
    Rendering rendering;
    size_t bytes;  // of its keys and values
  };

  // Of all keys in the arguments. REQUIRES: not kWatch.
  void begin(Verb verb, const Arguments& arguments, const Connection& connection);
  // Of the arguments with these numbers, each key once. REQUIRES: there are some.
  void begin_watch(const Arguments& arguments, std::vector<size_t> keys);

  bool has_next() const { return next_single_ < singles_.size() || next_word_ < words_; }
  // REQUIRES: has_next(); after a TransactionRequest, its reply has gone to retries_after().
  Part next(const Arguments& arguments, Connection& connection);
  // Whether the last step has done nothing, and its keys come again in smaller steps.
  bool retries_after(const node::Reply& reply);
  // Adds the hits and misses of the last step.
  void count_reads(const node::Reply& reply, CommandCount& count) const;

  Verb verb() const { return verb_; }
  size_t keys() const { return keys_; }
  // One step has all keys, so its reply is the command's. Else the parts need an end.
  bool is_one_step() const { return step_keys_ == keys_; }
  Rendering part_rendering() const;
  Rendering end_rendering() const;

 private:
  size_t stride() const { return verb_ == Verb::kSet ? 2 : 1; }
  bool reads() const { return verb_ == Verb::kGet || verb_ == Verb::kExists; }
  // Behind the last argument that fits into the next step.
  size_t end_of_step(const Arguments& arguments) const;
  Part next_step(const Arguments& arguments, size_t end, Connection& connection);
  void name_singles(const Arguments& arguments, size_t end);
  Part next_single(const Arguments& arguments, const Connection& connection);

  Verb verb_ = Verb::kGet;
  node::Level level_{};
  size_t words_ = 0;  // of the command, with its name
  size_t keys_ = 0;
  size_t next_word_ = 0;         // the first that is in no step, and not among singles_
  size_t step_size_ = 1;         // in keys, at most
  size_t step_keys_ = 0;         // of the last step
  std::vector<size_t> singles_;  // the arguments that are the keys of the next requests
  size_t next_single_ = 0;
};

}  // namespace torc::resp
