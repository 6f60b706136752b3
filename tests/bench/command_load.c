// command_load [--nulls] [--tracking] PORTS CONNECTIONS SECONDS KEYS WORD...: sends a batch of
// commands again and again to servers of the Redis protocol on loopback. The connections take the
// PORTS (with commas) in turn, and each waits for the replies to one batch before it sends the
// next. The word ";" separates commands that are sent together. Behind ";;" a new step begins,
// which waits for the replies to the last. A word may end in:
//
//   @k   a random number below KEYS, another one for each @k of a batch (14 digits)
//   @s   the same number as the last @k
//   @r   any random number (14 digits)
//   @o   a random number below KEYS, with as many digits as the highest one, for an offset
//   @d   a random digit
//   @c   the number of the connection (14 digits)
//
// One word of a step may be @1 to @9: that string of the first reply to the step before.
//
// With --tracking each connection begins with CLIENT TRACKING ON.
//
// A batch has succeeded if no reply contains an error or, without --nulls, is null. Prints the
// successful batches per second, the median and the 99th percentile of the time of all batches in
// milliseconds, and the number that failed. The first error goes to standard error. Fails if no
// batch has succeeded. scripts/bench compiles this.
#include <errno.h>
#include <hiredis/hiredis.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

enum { kDigits = 14, kSlotsMax = 64, kStepsMax = 8, kQuotingBytesMax = 4096 };
enum { kPortsMax = 16, kConnectionsMax = 1000, kWaitMs = 300000 };

// Where a number stands in the text of a batch.
struct Slot {
  char kind;
  size_t offset;
};

// The part of the text that is sent at once.
struct Step {
  size_t begin, end;
  int commands;
  int quoted;       // which string of the last reply it repeats, from 1; or 0
  size_t quote_at;  // where that goes
};

struct Batch {
  char* text;
  size_t size;
  struct Step steps[kStepsMax];
  int step_count;
  struct Slot slots[kSlotsMax];
  int slot_count;
  long keys;
  bool allows_null;
};

struct Client {
  redisContext* context;
  char* text;  // of the batch, with this client's numbers
  int number;
  redisReply* first_reply;  // to the last step
  int next_step;
  int replies_left;
  bool has_failed;
  double sent_at;
};

static _Noreturn void fail(const char* words) {
  fprintf(stderr, "command_load: %s\n", words);
  exit(1);
}

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return (double)time.tv_sec + (double)time.tv_nsec / 1e9;
}

static int digits_of(const struct Batch* batch, char kind) {
  if (kind == 'o') return snprintf(NULL, 0, "%ld", batch->keys - 1);
  return kind == 'd' ? 1 : kDigits;
}

// Redis takes no number that begins with a zero.
static long lowest_offset(const struct Batch* batch) {
  long lowest = 1;
  while (10 * lowest < batch->keys) lowest *= 10;
  return lowest == 1 ? 0 : lowest;
}

static void encode_word(struct Batch* batch, struct Step* step, FILE* out, const char* word) {
  const int size = (int)strlen(word);
  if (size == 2 && word[0] == '@' && word[1] >= '1' && word[1] <= '9') {
    if (step->quoted != 0 || batch->step_count == 0) fail("a step cannot repeat that string");
    step->quoted = word[1] - '0';
    step->quote_at = (size_t)ftell(out);
    return;
  }
  if (size < 2 || word[size - 2] != '@' || strchr("ksrodc", word[size - 1]) == NULL) {
    fprintf(out, "$%d\r\n%s\r\n", size, word);
    return;
  }
  if (batch->slot_count == kSlotsMax) fail("too many numbers in a batch");
  const char kind = word[size - 1];
  fprintf(out, "$%d\r\n%.*s", size - 2 + digits_of(batch, kind), size - 2, word);
  batch->slots[batch->slot_count++] = (struct Slot){kind, (size_t)ftell(out)};
  fprintf(out, "%0*d\r\n", digits_of(batch, kind), 0);
}

// Once; each sending only replaces the numbers.
static void encode(struct Batch* batch, char** words, int count) {
  FILE* out = open_memstream(&batch->text, &batch->size);
  if (out == NULL) fail(strerror(errno));
  struct Step step = {0};
  for (int first = 0, end = 0; first < count; first = ++end) {
    while (end < count && strcmp(words[end], ";") != 0 && strcmp(words[end], ";;") != 0) ++end;
    if (end == first) fail("an empty command");
    fprintf(out, "*%d\r\n", end - first);
    for (int i = first; i < end; ++i) encode_word(batch, &step, out, words[i]);
    ++step.commands;
    if (end + 1 < count && strcmp(words[end], ";") == 0) continue;
    if (batch->step_count == kStepsMax) fail("too many steps in a batch");
    step.end = (size_t)ftell(out);
    batch->steps[batch->step_count++] = step;
    step = (struct Step){.begin = step.end};
  }
  fclose(out);
  long keys = 0;
  for (int i = 0; i < batch->slot_count; ++i) keys += batch->slots[i].kind == 'k';
  if (keys > batch->keys) fail("a batch has more @k than there are KEYS");
}

// The 31 bits of random() would repeat a "new" key within seconds.
static long draw(void) {
  return random() << 31 | random();
}

static long draw_key(long keys, const long* taken, int count) {
  for (;;) {
    const long key = draw() % keys;
    int i = 0;
    while (i < count && taken[i] != key) ++i;
    if (i == count) return key;
  }
}

// Depth first. Counts `left` down by the strings that it passes.
static const redisReply* find_string(const redisReply* reply, int* left) {
  if (reply->type == REDIS_REPLY_STRING) return --*left == 0 ? reply : NULL;
  for (size_t i = 0; i < reply->elements; ++i) {
    const redisReply* found = find_string(reply->element[i], left);
    if (found != NULL) return found;
  }
  return NULL;
}

static void send_all(const struct Client* client, const char* text, size_t size, int flags) {
  for (size_t at = 0; at < size;) {
    const ssize_t bytes = send(client->context->fd, text + at, size - at, MSG_NOSIGNAL | flags);
    if (bytes < 0) fail(strerror(errno));
    at += (size_t)bytes;
  }
}

static void send_step(const struct Batch* batch, struct Client* client) {
  struct Step step = batch->steps[client->next_step++];
  client->replies_left = step.commands;
  if (step.quoted != 0) {
    const redisReply* string = find_string(client->first_reply, &step.quoted);
    if (string == NULL) client->has_failed = true;
    char head[kQuotingBytesMax];
    const int size =
        snprintf(head, sizeof head, "%.*s$%zu\r\n%s\r\n", (int)(step.quote_at - step.begin),
                 client->text + step.begin, string ? string->len : 0, string ? string->str : "");
    if (size >= kQuotingBytesMax) fail("a step that repeats a string is too long");
    send_all(client, head, (size_t)size, step.quote_at < step.end ? MSG_MORE : 0);
    step.begin = step.quote_at;
  }
  freeReplyObject(client->first_reply);
  client->first_reply = NULL;
  send_all(client, client->text + step.begin, step.end - step.begin, 0);
}

static void send_batch(struct Batch* batch, struct Client* client) {
  long taken[kSlotsMax];
  long key = 0;
  for (int i = 0, count = 0; i < batch->slot_count; ++i) {
    const struct Slot slot = batch->slots[i];
    if (slot.kind == 'k') {
      key = draw_key(batch->keys, taken, count);
      taken[count++] = key;
    }
    long number = slot.kind == 'k' || slot.kind == 's' ? key : draw();
    if (slot.kind == 'c') number = client->number;
    if (slot.kind == 'o')
      number = lowest_offset(batch) + number % (batch->keys - lowest_offset(batch));
    for (int digit = digits_of(batch, slot.kind); digit-- > 0; number /= 10)
      client->text[slot.offset + (size_t)digit] = (char)('0' + number % 10);
  }
  client->next_step = 0;
  client->has_failed = false;
  client->sent_at = now();
  send_step(batch, client);
}

static bool has_error(const redisReply* reply) {
  static bool has_told = false;
  if (reply->type == REDIS_REPLY_ERROR) {
    if (!has_told) fprintf(stderr, "command_load: %s\n", reply->str);
    has_told = true;
    return true;
  }
  for (size_t i = 0; i < reply->elements; ++i)
    if (has_error(reply->element[i])) return true;
  return false;
}

// What has arrived. True: the whole step is answered.
static bool take_replies(const struct Batch* batch, struct Client* client) {
  if (redisBufferRead(client->context) != REDIS_OK) fail(client->context->errstr);
  while (client->replies_left > 0) {
    void* taken = NULL;
    if (redisGetReplyFromReader(client->context, &taken) != REDIS_OK) fail(client->context->errstr);
    if (taken == NULL) return false;
    redisReply* reply = taken;
    --client->replies_left;
    if (has_error(reply) || (reply->type == REDIS_REPLY_NIL && !batch->allows_null))
      client->has_failed = true;
    if (client->first_reply == NULL) {
      client->first_reply = reply;
    } else {
      freeReplyObject(reply);
    }
  }
  return true;
}

static int compare(const void* left, const void* right) {
  const double a = *(const double*)left, b = *(const double*)right;
  return (a > b) - (a < b);
}

// The clock stops at the first answer after `seconds`. The last batches would distort the figures:
// without further writes, WAITAOF waits up to a second for a replica's next report.
// False: no batch has succeeded.
static bool run(struct Batch* batch, struct Client* clients, int connections, double seconds) {
  static struct pollfd polled[kConnectionsMax];
  double* times = NULL;
  size_t answered = 0, room = 0, succeeded = 0, failed = 0;
  double elapsed = 0;
  const double start = now();
  for (int i = 0; i < connections; ++i) {
    polled[i] = (struct pollfd){clients[i].context->fd, POLLIN, 0};
    send_batch(batch, &clients[i]);
  }
  for (int waiting = connections; waiting > 0;) {
    if (poll(polled, (nfds_t)connections, kWaitMs) <= 0) fail("no answer within 5 minutes");
    for (int i = 0; i < connections; ++i) {
      if (polled[i].revents == 0 || !take_replies(batch, &clients[i])) continue;
      if (clients[i].next_step < batch->step_count) {
        send_step(batch, &clients[i]);
        continue;
      }
      failed += clients[i].has_failed;
      if (elapsed < seconds) {
        if (answered == room) {
          room = 2 * room + 4096;
          times = realloc(times, room * sizeof *times);
          if (times == NULL) fail("out of memory");
        }
        const double end = now();
        times[answered++] = end - clients[i].sent_at;
        succeeded += !clients[i].has_failed;
        elapsed = end - start;
      }
      if (elapsed < seconds) {
        send_batch(batch, &clients[i]);
      } else {
        polled[i].fd = -1;
        --waiting;
      }
    }
  }
  qsort(times, answered, sizeof *times, compare);
  printf("%.3f %.3f %.3f %zu\n", (double)succeeded / elapsed, times[answered / 2] * 1000,
         times[answered * 99 / 100] * 1000, failed);
  free(times);
  return succeeded > 0;
}

static int usage(void) {
  fputs("command_load [--nulls] [--tracking] PORTS CONNECTIONS SECONDS KEYS WORD...\n", stderr);
  return 2;
}

int main(int argc, char** argv) {
  const bool allows_null = argc > 1 && strcmp(argv[1], "--nulls") == 0;
  argc -= allows_null;
  argv += allows_null;
  const bool tracks = argc > 1 && strcmp(argv[1], "--tracking") == 0;
  argc -= tracks;
  argv += tracks;
  if (argc < 6) return usage();
  int ports[kPortsMax];
  int port_count = 0;
  for (char* port = strtok(argv[1], ","); port && port_count < kPortsMax; port = strtok(NULL, ","))
    ports[port_count++] = atoi(port);
  const int connections = atoi(argv[2]);
  const double seconds = atof(argv[3]);
  struct Batch batch = {.keys = atol(argv[4]), .allows_null = allows_null};
  if (port_count == 0 || connections < 1 || connections > kConnectionsMax || seconds <= 0 ||
      batch.keys < 1)
    return usage();
  encode(&batch, argv + 5, argc - 5);
  srandom((unsigned)(long long)(now() * 1e6));  // or a round would write what the last one wrote

  static struct Client clients[kConnectionsMax];
  for (int i = 0; i < connections; ++i) {
    clients[i].context = redisConnect("127.0.0.1", ports[i % port_count]);
    if (clients[i].context == NULL || clients[i].context->err != 0) fail("cannot connect");
    if (tracks) {
      redisReply* reply = redisCommand(clients[i].context, "CLIENT TRACKING ON");
      if (reply == NULL || reply->type != REDIS_REPLY_STATUS) fail("cannot track");
      freeReplyObject(reply);
    }
    clients[i].number = i;
    clients[i].text = strdup(batch.text);
    if (clients[i].text == NULL) fail("out of memory");
  }
  return run(&batch, clients, connections, seconds) ? 0 : 1;
}
