# The cache of Rails: rails_cache.rb PORT. It empties the whole store.
require 'active_support'
require 'active_support/cache'
require 'active_support/core_ext/numeric/time'

def expect(what, got, wanted)
  abort "#{what}: wanted #{wanted.inspect}, got #{got.inspect}" unless got == wanted
end

# Without a handler, the store takes an error for a miss.
def store(host, **options)
  ActiveSupport::Cache.lookup_store(:redis_cache_store, url: "redis://#{host}:#{ARGV[0]}", read_timeout: 10,
                                    error_handler: ->(exception:, **) { raise exception }, **options)
end

cache, other = %w[127.0.0.1 127.0.0.2].map { |host| store(host, namespace: 'rails') }
expect 'a miss', cache.fetch('page', expires_in: 5.minutes) { 'made' }, 'made'
expect 'a hit', other.fetch('page') { 'made again' }, 'made'
entries = { 'a' => [1], 'b' => { two: 2 } }
cache.write_multi(entries)
expect 'read_multi', other.read_multi('a', 'b', 'c'), entries
expect 'increment', [cache, other].map { |one| one.increment('hits', 2, expires_in: 1.minute) }, [2, 4]
cache.delete_matched('p*')
expect 'after delete_matched', [other.exist?('page'), other.exist?('a')], [false, true]

whole = store('127.0.0.3')
whole.write('outside', 1)
cache.clear
expect 'after clear of a namespace', [other.read('a'), whole.read('outside')], [nil, 1]
whole.clear
expect 'after clear of all', whole.read('outside'), nil
