// The page of photos.ts. It runs by itself, because a test cannot control WebKit.
export async function run({ openRooms, attach, readFile, uploads }, { url, count, size }) {
  const tell = (step, value) => fetch(`/step?${encodeURIComponent(JSON.stringify([step, value]))}`);
  const onError = (error) => tell('error', String(error));
  const open = (user) =>
    openRooms({ name: 'photos', url, user, credentials: async () => user, onError });

  async function attachOffline(room) {
    const digests = [];
    for (let at = 0; at < count; at++) {
      const words = Uint32Array.from({ length: size / 4 }, (_, word) =>
        Math.imul(word, 2654435761 + at),
      );
      const blob = new Blob([words], { type: 'image/jpeg' });
      digests.push(await digestOf(blob));
      await room.publish('messages', { value: { photo: await attach(room, blob) } });
    }
    await room.publish('messages', { value: { text: 'offline' } });
    await tell('attached', digests);
  }

  async function readAll(room) {
    const reading = [];
    for await (const { value } of room.follow('messages', { from: 'earliest' })) {
      if (!value.photo) break;
      reading.push(readFile(room, value.photo).then(digestOf));
    }
    return Promise.all(reading);
  }

  try {
    const ann = await open('ann');
    const room = ann.room('album');
    if (location.hash === '') {
      await attachOffline(room);
      location.hash = 'reloaded';
      return location.reload();
    }
    await tell('reloaded', ann.getSnapshot().isDurable);
    // The uploads must begin although this visit has called no function of files.
    while ((await fetch('/uploading')).status !== 200)
      await new Promise((resolve) => setTimeout(resolve, 100));
    await room.publish('messages', { value: { text: 'meanwhile' } });
    await uploads(ann).flush();
    await tell('uploaded', await ann.signOut());
    return await tell('read', await readAll((await open('bob')).room('album')));
  } catch (error) {
    return onError(error);
  }
}

const digestOf = async (blob) =>
  btoa(
    String.fromCharCode(
      ...new Uint8Array(await crypto.subtle.digest('SHA-256', await blob.arrayBuffer())),
    ),
  );
