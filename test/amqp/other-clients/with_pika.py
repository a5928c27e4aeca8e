"""Uses pika. The argument is the URL of the server. other-clients.campaign.ts checks the output."""
import sys

import pika

connection = pika.BlockingConnection(pika.URLParameters(sys.argv[1]))
channel = connection.channel()
channel.confirm_delivery()
channel.exchange_declare("pika-logs", "topic")
channel.queue_declare("pika-work", durable=True)
own = channel.queue_declare("", exclusive=True).method.queue
channel.queue_bind("pika-work", "pika-logs", "*.error")
channel.queue_bind(own, "pika-logs", "disk.#")
properties = pika.BasicProperties(delivery_mode=2, headers={"tries": 1, "tags": ["a", "b"]})
channel.basic_publish("pika-logs", "disk.error", b"full", properties)
try:
    channel.basic_publish("pika-logs", "net.info", b"up", mandatory=True)
except pika.exceptions.UnroutableError:
    print("returned")

method, properties, body = channel.basic_get(own, auto_ack=True)
print(method.routing_key, properties.headers, body)
channel.basic_qos(prefetch_count=1)
for method, _, body in channel.consume("pika-work"):
    print(body, method.redelivered)
    if method.redelivered:
        channel.basic_ack(method.delivery_tag)
        break
    channel.basic_nack(method.delivery_tag)
channel.cancel()
connection.close()
