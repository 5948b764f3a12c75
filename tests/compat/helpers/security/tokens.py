"""JSON Web Tokens and their keys, also malformed ones."""
import base64
import json
import time

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa, utils

ISSUER, AUDIENCE = 'https://issuer.example.org', 'shop-cluster'


def encoded(data):
    data = data if isinstance(data, bytes) else json.dumps(data).encode()
    return base64.urlsafe_b64encode(data).rstrip(b'=').decode()


def number(n, size=None):
    return encoded(n.to_bytes(size or (n.bit_length() + 7) // 8, 'big'))


def without_none(members):
    return {name: value for name, value in members.items() if value is not None}


def claims(**changes):
    return without_none({'iss': ISSUER, 'aud': AUDIENCE, 'sub': 'shop', 'exp': int(time.time()) + 3600, **changes})


class Key:
    def __init__(self, kid, algorithm='ES256', bits=2048):
        self.kid, self.algorithm = kid, algorithm
        self.private = ec.generate_private_key(ec.SECP256R1()) if algorithm == 'ES256' else rsa.generate_private_key(65537, bits)

    def public(self, **changes):
        n = self.private.public_key().public_numbers()
        members = ({'kty': 'EC', 'crv': 'P-256', 'x': number(n.x, 32), 'y': number(n.y, 32)} if self.algorithm == 'ES256'
                   else {'kty': 'RSA', 'n': number(n.n), 'e': number(n.e)})
        return without_none({'kid': self.kid, **members, **changes})

    def signature(self, message):
        if self.algorithm == 'RS256':
            return self.private.sign(message, padding.PKCS1v15(), hashes.SHA256())
        pair = utils.decode_dss_signature(self.private.sign(message, ec.ECDSA(hashes.SHA256())))
        return b''.join(n.to_bytes(32, 'big') for n in pair)

    def sign(self, payload, **header):
        message = f"{encoded(without_none({'alg': self.algorithm, 'kid': self.kid, **header}))}.{encoded(payload)}"
        return f'{message}.{encoded(self.signature(message.encode()))}'

    def token(self, **changes):
        return self.sign(claims(**changes))


def publish(path, *keys):
    """Replaces the key set in one step."""
    new = path.with_suffix('.new')
    new.write_text(json.dumps({'keys': [key if isinstance(key, dict) else key.public() for key in keys]}))
    new.replace(path)
