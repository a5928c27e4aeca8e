/** The register of an app's users (users/register.ts), in a storage of the app. */
import { ClientClosed } from '@odradek/client/client-errors';
import type { ClosableStorage, StorageAdapter, StorageTransaction } from '@odradek/rooms/client';
import { fileStorageOf } from '../files/adapter-files.ts';
import { BusRegister } from '../users/register-database.ts';
import { firstRegister, markErased } from '../users/register.ts';
import type { Decision, Register } from '../users/register.ts';

const TABLE = 'register';

function markAllErased(before: Register, storageName: string): Register {
  const register = markErased(before, storageName);
  const signedOut = register.signedOut.map((each) =>
    each.storageName === storageName ? { ...each, areFilesErased: true as const } : each,
  );
  return { ...register, signedOut };
}

export class StoredRegister extends BusRegister {
  override readonly isElsewhere = true;
  override failure = new Error("the app does not use the browser's storage");
  readonly #name: string;
  readonly #adapter: StorageAdapter;
  readonly #storage: ClosableStorage;
  #last: Promise<unknown> = Promise.resolve();
  #closing: Promise<void> | undefined;

  static async open(name: string, adapter: StorageAdapter): Promise<StoredRegister> {
    return new StoredRegister(name, adapter, await adapter.open(`${name}~users`));
  }

  private constructor(name: string, adapter: StorageAdapter, storage: ClosableStorage) {
    super(name, false);
    this.#name = name;
    this.#adapter = adapter;
    this.#storage = storage;
  }

  override async decide<Result>(
    decide: (register: Register) => Decision<Result>,
  ): Promise<Decision<Result>> {
    if (this.#closing !== undefined) throw new ClientClosed('the rooms are closed');
    const decided = this.#storage.transact('strict', async (it: StorageTransaction) => {
      const before = ((await it.get(TABLE, 0)) ?? firstRegister(this.#name)) as Register;
      const decision = decide(before);
      if (decision[0] !== before) it.put(TABLE, 0, decision[0]);
      return decision;
    });
    this.#last = decided.catch(() => {});
    return decided;
  }

  /** Erases the storages of users who have signed out, also if the program has ended halfway. */
  async finishSignOuts(): Promise<void> {
    const [{ signedOut }] = await this.decide((register) => [register, undefined]);
    for (const { storageName } of signedOut.filter(({ areFilesErased }) => !areFilesErased)) {
      await this.#adapter.erase(storageName);
      await this.#adapter.erase(fileStorageOf(storageName));
      await this.decide((register) => [markAllErased(register, storageName), undefined]);
    }
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#last.then(() => this.#storage.close()));
  }
}
