"""Runs aiosmtpd until the input ends: mailserver.py FOLDER STARTTLS-PORT TLS-PORT PLAIN-PORT.

FOLDER has cert.pem and key.pem, and gets what is delivered in mail/new. Only box@example.org logs in, with "corn".
"""
import os
import ssl
import sys

from aiosmtpd.controller import Controller
from aiosmtpd.handlers import Mailbox
from aiosmtpd.smtp import AuthResult

os.chdir(sys.argv[1])
tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
tls.load_cert_chain("cert.pem", "key.pem")


class Post(Mailbox):
    async def handle_RCPT(self, server, session, envelope, address, options):
        if address.startswith("nobody@"):
            return "550 no such mailbox"
        envelope.rcpt_tos.append(address)
        return "250 OK"


def check(server, session, envelope, mechanism, given):
    return AuthResult(success=(given.login, given.password) == (b"box@example.org", b"corn"), handled=False)


ways = [
    {"tls_context": tls, "require_starttls": True, "auth_required": True},
    {"ssl_context": tls, "auth_require_tls": False},
    {"auth_require_tls": False},
]
for port, way in zip(sys.argv[2:], ways):
    Controller(Post("mail"), hostname="127.0.0.1", port=int(port), authenticator=check, server_hostname="localhost", ready_timeout=60, **way).start()
print("ready", flush=True)
sys.stdin.read()
