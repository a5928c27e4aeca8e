// Sends the connections of a program from AMQP's usual port to the port in AMQP_PORT. So programs with a fixed address
// run unchanged, and several test runs can share a machine.
const net = require('node:net');

const { connect } = net;
net.connect = (options, ...rest) =>
  connect(
    Number(options.port) === 5672
      ? { ...options, host: '127.0.0.1', port: Number(process.env.AMQP_PORT) }
      : options,
    ...rest,
  );
