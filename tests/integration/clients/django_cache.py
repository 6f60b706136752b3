"""The cache of Django, by django-redis: django_cache.py PORT. It empties the whole store."""

import sys
from concurrent.futures import ThreadPoolExecutor

from checks import HOSTS, expect
from django.conf import settings
from django.core.cache import caches

backends = {host: {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"redis://{host}:{sys.argv[1]}/0"} for host in HOSTS}
settings.configure(CACHES=backends)
cache, other = caches[HOSTS[0]], caches[HOSTS[1]]

pages = {f"page:{i}": {"number": i} for i in range(20)}
cache.set_many(pages, timeout=300)
expect("get_many", dict(other.get_many(pages)), pages)
expect("ttl", 290 < other.ttl("page:7") <= 300, True)
expect("add", other.add("page:7", "late"), False)
expect("delete_pattern", other.delete_pattern("page:1?", itersize=1000), 10)

# Where EVAL is refused, django-redis falls back to GET and SET, which loses increments.
cache.set("hits", 0)
with ThreadPoolExecutor(6) as pool:
    list(pool.map(lambda host: caches[host].incr("hits"), HOSTS * 40))
expect("concurrent incr", cache.get("hits"), 120)

cache.clear()
expect("after clear", dict(other.get_many([*pages, "hits"])), {})
cache.set("hits", 1)
expect("a write after clear", other.get("hits"), 1)
