"""An S3 on loopback with every restriction that real ones have, behind a cache.

It has no bulk deletion, lists two entries on a page, and keeps a marker for each directory. It is also the agent of a
container, whose credentials expire at once. The bucket `open` is public, and refuses all credentials.
"""

import hashlib
import json
import re
import time
from email.utils import formatdate
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import count
from urllib.parse import parse_qsl, unquote
from xml.sax.saxutils import escape

AGENT_TOKEN = "of-the-agent"
PAGE = 2


def refusal(status, code, message=""):
    return (
        status,
        {},
        f"<Error><Code>{code}</Code><Message>{message}</Message><Token-0>secret</Token-0></Error>",
    )


class Handler(BaseHTTPRequestHandler):
    def respond(self):
        path, _, query = self.path.partition("?")
        self.name, self.query = unquote(path)[1:], dict(parse_qsl(query, keep_blank_values=True))
        self.body = self.rfile.read(int(self.headers.get("content-length", 0)))
        self.server.requests.append(self)
        status, headers, body = (
            self.server.before(self) or self.server.check(self) or self.server.cached(self)
        )
        body = body.encode() if isinstance(body, str) else body
        self.send_response(status)
        for name, value in (headers | {"Content-Length": len(body)}).items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = respond

    def log_message(self, *_):
        pass


class StrictStore(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"http{'s' if tls else ''}://127.0.0.1:{self.server_port}"
        self.objects, self.parts, self.cache, self.requests = {}, {}, {}, []
        self.tokens, self.numbers = set(), count()
        # May respond in place of the store.
        self.before = lambda _: None

    def put(self, name, body, headers=()):
        tag = f'"{hashlib.md5(body).hexdigest()}"'
        self.objects[name] = body, time.time(), {"ETag": tag, **dict(headers)}
        for slash in list(re.finditer("/", name))[1:]:
            self.objects.setdefault(name[: slash.end()], (b"", time.time(), {"ETag": '"0"'}))
        return 200, {"ETag": tag}, ""

    def files(self, prefix):
        return [name for name in self.objects if name.startswith(prefix) and not name.endswith("/")]

    def check(self, request):
        is_signed = "authorization" in request.headers
        if request.name == "credentials":
            return self.issue() if request.headers["authorization"] == AGENT_TOKEN else refusal(401, "")
        if request.name.startswith("open") and request.command in ("GET", "HEAD"):
            return refusal(403, "InvalidAccessKeyId", "The key is unknown.") if is_signed else None
        if request.query.get("sig") == "a/b c" and request.command == "GET":
            return None
        if not is_signed:
            return refusal(403, "AccessDenied", "Access Denied")
        try:
            self.tokens.remove(request.headers["x-amz-security-token"])
        except KeyError:
            return refusal(400, "ExpiredToken", "The provided token has expired.")
        return None

    def issue(self):
        self.tokens.add(token := f"token{next(self.numbers)}")
        now = time.strftime("%FT%TZ", time.gmtime())
        return (
            200,
            {},
            json.dumps({"AccessKeyId": "id", "SecretAccessKey": "s", "Token": token, "Expiration": now}),
        )

    def cached(self, request):
        """Keeps every response, also a 404, unless it or a request says `no-cache`."""
        if request.command not in ("GET", "HEAD"):
            return self.change(request)
        key = request.path, request.headers["range"]
        known = self.cache.get(key)
        if not known or "no-cache" in (request.headers["cache-control"], known[1].get("Cache-Control")):
            known = self.cache[key] = (
                self.list(request) if "list-type" in request.query else self.get(request)
            )
        return known

    def get(self, request):
        if request.name not in self.objects:
            return refusal(404, "NoSuchKey")
        body, changed, headers = self.objects[request.name]
        headers = {"Last-Modified": formatdate(changed, usegmt=True)} | headers
        if not (wanted := re.fullmatch(r"bytes=(\d+)-(\d+)", request.headers.get("range", ""))):
            return 200, headers, body
        first, last = int(wanted[1]), min(int(wanted[2]), len(body) - 1)
        return 206, headers | {"Content-Range": f"bytes {first}-{last}/{len(body)}"}, body[first : last + 1]

    def list(self, request):
        bucket, prefix, entries = request.name.strip("/") + "/", request.query.get("prefix", ""), {}
        for name, (body, changed, headers) in list(self.objects.items()):
            if not name.startswith(bucket + prefix):
                continue
            key = name.removeprefix(bucket)
            if "delimiter" in request.query and (slash := key.find("/", len(prefix))) >= 0:
                key = key[: slash + 1]
                entries[key] = f"<CommonPrefixes><Prefix>{escape(key)}</Prefix></CommonPrefixes>"
            else:
                when = time.strftime("%FT%TZ", time.gmtime(changed))
                entries[key] = (
                    f"<Contents><Key>{escape(key)}</Key><LastModified>{when}</LastModified>"
                    f"<ETag>{headers['ETag']}</ETag><Size>{len(body)}</Size></Contents>"
                )
        after = bytes.fromhex(request.query.get("continuation-token", "")).decode()
        keys = sorted(key for key in entries if key > after)
        page = sorted((entries[key] for key in keys[:PAGE]), reverse=True)
        if keys[PAGE:]:
            page.append(f"<NextContinuationToken>{keys[PAGE - 1].encode().hex()}</NextContinuationToken>")
        return 200, {}, f"<ListBucketResult>{''.join(page)}</ListBucketResult>"

    def change(self, request):
        name, query = request.name, request.query
        kept = [("Cache-Control", own) for own in request.headers.get_all("cache-control", [])]
        if "delete" in query:
            return refusal(501, "NotImplemented")
        if "uploads" in query:
            self.parts[name] = kept, {}
            return (
                200,
                {},
                "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>",
            )
        if "partNumber" in query:
            self.parts[name][1][int(query["partNumber"])] = request.body
            return 200, {"ETag": '"part"'}, ""
        if request.command == "POST":
            kept, parts = self.parts.pop(name)
            self.put(name, b"".join(parts[number] for number in sorted(parts)), kept)
            return 200, {}, "<CompleteMultipartUploadResult><ETag>a</ETag></CompleteMultipartUploadResult>"
        if request.command == "PUT":
            return self.put(name, request.body, kept)
        (self.parts if "uploadId" in query else self.objects).pop(name, None)
        return 204, {}, ""
