// Redirects a program's connections from AMQP's usual port, 5672, to the port in the variable AMQP_PORT.
// So programs with a fixed address run unchanged, and several test runs can share a machine.
const net = require('node:net');

const { connect } = net;
net.connect = (options, ...rest) =>
  connect(
    Number(options.port) === 5672
      ? { ...options, host: '127.0.0.1', port: Number(process.env.AMQP_PORT) }
      : options,
    ...rest,
  );
