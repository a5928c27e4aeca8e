/** KafkaJS 2.2.4 sets a timer with a negative delay, of which Node 24 warns. */
export const withoutTimerWarning = (output: string): string =>
  output.replace(/\(node:\d+\) TimeoutNegativeWarning: .*\n.*\n.*--trace-warnings.*\n/, '');
