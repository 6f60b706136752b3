// The words and replies of the Redis protocol. They are in node/values, since scripts speak it,
// too.
#pragma once

#include "daemon/node/values/arguments.h"
#include "daemon/node/values/reply.h"
#include "daemon/node/values/words.h"

namespace torc::resp {

using node::Arguments;
using node::equals_word;
using node::escaped;
using node::lower_case;
using node::parse_integer;
using node::Protocol;
using node::ReplyWriter;

}  // namespace torc::resp
