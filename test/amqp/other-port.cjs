// Redirects a program's connections from AMQP's default port, 5672, to the port in the environment variable AMQP_PORT.
// This lets programs with a hard-coded address run unchanged, even when several test runs share a machine.
const net = require('node:net');

const { connect } = net;
net.connect = (options, ...rest) =>
  connect(
    Number(options.port) === 5672
      ? { ...options, host: '127.0.0.1', port: Number(process.env.AMQP_PORT) }
      : options,
    ...rest,
  );
