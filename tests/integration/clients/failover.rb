# redis-rb while its daemon is killed: failover.rb PORT CASE. README.md describes the steps.
require 'redis'

def now = Process.clock_gettime(Process::CLOCK_MONOTONIC)

$stdout.sync = true
name = "failover.rb-#{ARGV[1]}"
client = Redis.new(host: 'torc.test', port: Integer(ARGV[0]))
last, longest, errors, rounds = now, 0, 0, 0
loop do
  is_after_kill = File.exist?('killed')
  begin
    12.times do |i|
      client.set("#{name}:#{i}", rounds)
      abort 'a read misses the write before it' unless client.get("#{name}:#{i}") == rounds.to_s
    end
  rescue Redis::BaseError => e
    errors += 1
    puts e.inspect
  else
    last, longest, rounds = now, [longest, now - last].max, rounds + 1
    File.write("#{name}.ready", Process.pid) if rounds == 1
    break if is_after_kill
  end
  sleep 0.05
end
puts format('longest pause %.2f s, %d errors', longest, errors)
