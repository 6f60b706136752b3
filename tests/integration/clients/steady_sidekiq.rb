# Sidekiq and a session in database 0, beside other work. It makes the file `working` when a job has run, adds jobs until
# the file `stop` exists, and prints how many have run. Any error ends it. This file is also what its worker loads.
require "sidekiq"
require "sidekiq/api"

def url(daemon) = "redis://127.0.0.1:#{Integer(ENV.fetch("BASE_PORT")) + daemon}"

Sidekiq.configure_client { |config| config.redis = { url: url(0), timeout: 60 } }
Sidekiq.configure_server { |config| config.redis = { url: url(1), timeout: 60 } }

class Steady
  include Sidekiq::Worker
  def perform(number) = File.write("steady-done", "#{number}\n", mode: "a")
end

def done = File.readlines("steady-done").map(&:to_i).sort

def use_session(number)
  Sidekiq.redis do |redis|
    redis.set("session:#{number}", number, ex: 3600)
    abort "the first session is gone" unless redis.get("session:0") == "0"
  end
end

unless Sidekiq.server?
  Redis.silence_deprecations = true
  File.write("steady-done", "")
  worker = spawn("sidekiq", "-r", File.expand_path(__FILE__), %i[out err] => "sidekiq.log")
  at_exit { Process.kill("KILL", worker) }
  accepted = 0
  until File.exist?("stop")
    Steady.perform_async(accepted)
    use_session(accepted)
    accepted += 1
    File.write("working", "") unless File.zero?("steady-done")
    sleep(0.05)
  end
  began = Time.now
  sleep(0.2) until done.size >= accepted || Time.now - began > 120
  abort "of #{accepted} jobs, #{done.size} have run" unless done == [*0...accepted]
  complaints = File.readlines("sidekiq.log").grep(/ERROR|evict|Error/)
  abort complaints.join unless complaints.empty?
  puts accepted
end
