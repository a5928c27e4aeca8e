/** These stores are in the databases of all versions of Odradek. */
const STORES = ['files', 'extents', 'owner'];

/** Whether the database exists and belongs to a volume. The browser may never answer. */
export const isVolume = async (name: string): Promise<boolean> =>
  (await mayExist(name)) && hasStores(name);

/** Firefox before version 126 cannot list its databases. */
async function mayExist(name: string): Promise<boolean> {
  const databases = await indexedDB.databases?.().catch(() => undefined);
  return databases === undefined || databases.some((each) => each.name === name);
}

function hasStores(name: string): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const request = indexedDB.open(name);
    let isNew = false;
    request.addEventListener('upgradeneeded', () => {
      isNew = true;
      // Without this call, the browser would keep an empty database.
      request.transaction!.abort();
    });
    request.addEventListener('success', () => {
      const { objectStoreNames } = request.result;
      request.result.close();
      resolve(STORES.every((store) => objectStoreNames.contains(store)));
    });
    request.addEventListener('error', (event) => {
      // Without this call, Firefox would report the error as an error of the page.
      event.preventDefault();
      if (isNew) resolve(false);
      else reject(request.error!);
    });
  });
}
