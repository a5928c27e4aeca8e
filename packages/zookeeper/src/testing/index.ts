export { Code, OpCode } from '../wire/codes.ts';
export { check, create, Mode, remove, setAcl, setData, type TestWrite } from './test-writes.ts';
export { TestClient, type Result } from './test-client.ts';
