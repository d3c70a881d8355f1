"""Writes gossip_node.json: what nodes of the Python module `gossip` say to each other.

Run it in a checkout of k98kurz/gossip at 09077e3, with PyNaCl 1.5.0 installed:
`PYTHONPATH=.:examples python make_gossip_node.py > gossip_node.json`
"""

import json
import random
from hashlib import blake2b
from unittest.mock import patch

import nacl.bindings as sodium
from gossip import classes, interfaces, misc
from logical import ActionHandler, BulletinHandler, MessageHandler, OpCodes

misc.ENABLE_DEBUG = False
draw = random.Random(20)
NOW = 1_700_000_000
ephemeral = []


def seal(plaintext, public):
    """What libsodium's crypto_box_seal does, with an ephemeral key that is written down."""
    secret = draw.randbytes(32)
    ephemeral.append(secret.hex())
    own = sodium.crypto_scalarmult_base(secret)
    nonce = blake2b(own + public, digest_size=24).digest()
    return own + sodium.crypto_box(plaintext, nonce, public, secret)


def node():
    made = classes.Node.from_seed(draw.randbytes(32), delivery_code=draw.randbytes(8))
    made.register_message_handler(MessageHandler(made))
    made.register_action_handler(ActionHandler(made))
    made.register_bulletin_handler(BulletinHandler(made))
    return made


def case(size):
    alice, bob = node(), node()
    topic = classes.Topic.from_descriptor(bob.delivery_code + bob.address)
    assert topic.id in {followed.id for followed in bob.topics_followed}
    content = classes.Content.from_content(draw.randbytes(size))
    bulletin = classes.Bulletin(topic, content, NOW, draw.randint(1, 2**16)).hashcash()
    body = bytes(OpCodes.deliver_without_forward) + bytes(bulletin)
    message = classes.Message(alice.address, bob.address, body, NOW, draw.randint(1, 2**16))
    message.prepare_for_send(alice._seed)
    bob.receive_message(classes.Message.unpack(message.pack()))
    while bob.action_count():
        bob.process()
    seen = bob._bulletin_handler.retrieve(topic.id, content.id)
    assert seen.content.content == content.content
    return {
        "sender_seed": alice._seed.hex(),
        "receiver_seed": bob._seed.hex(),
        "delivery_code": bob.delivery_code.hex(),
        "topic": topic.id.hex(),
        "bulletin": bulletin.pack().hex(),
        "ephemeral_x25519_sk": ephemeral.pop(),
        "plaintext": body.hex(),
        "message": message.pack().hex(),
    }


with patch.object(sodium, "crypto_box_seal", seal), patch.object(classes, "time", lambda: NOW):
    cases = [case(size) for size in (0, 1, 15, 16, 63, 64, 65, 200, 1000, 5000)]
print(json.dumps({
    "source": "k98kurz/gossip @ 09077e3 (2022-07-07, ISC) run under CPython with PyNaCl 1.5.0",
    "deliveries": cases,
}, indent=1))
