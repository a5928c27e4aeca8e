"""Uses Qpid Proton. The argument is the URL of the server. other-clients.campaign.ts checks the output."""
import sys

from proton import Message
from proton.utils import BlockingConnection

connection = BlockingConnection(sys.argv[1], timeout=60)
for address in ["/queues/proton-queue", "/topics/proton-topic"]:
    receiver = connection.create_receiver(address)
    sender = connection.create_sender(address)
    sender.send(Message(body={"sizes": [1, 2.5, None]}, subject=address, properties={"n": 7}))
    sender.send(Message(body=b"x" * 500_000))
    first, second = receiver.receive(), receiver.receive()
    receiver.accept()
    receiver.accept()
    print(first.subject, first.body, first.properties, len(second.body))
connection.close()
