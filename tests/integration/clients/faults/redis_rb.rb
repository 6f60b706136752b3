# redis-rb counts: redis_rb.rb KEY.
require_relative "journal"
require_relative "manual_redis_rb"

Journal.count { CLIENT.incr(ARGV[0]) }
