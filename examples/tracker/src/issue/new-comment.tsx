/** The field for a comment. It takes images that are pasted, dropped or chosen, also offline. */
import { ImagePlus } from 'lucide-react';
import type { FileRef, Room } from 'odradek/app';
import { attach, discardFile } from 'odradek/files';
import { useRef, useState, type ReactNode, type SyntheticEvent } from 'react';
import {
  COMMENT_LENGTH_MAX,
  IMAGES_MAX,
  IMAGE_TYPES,
  comments,
  problemOfImage,
} from '../../shared/topics.ts';
import { Composer } from '../shell/composer.tsx';
import { useDraftList } from '../shell/draft.ts';
import { messageOf } from '../shell/problem.ts';
import { Images } from './images.tsx';

export function NewComment({ room }: { room: Room }): ReactNode {
  const [images, changeImages] = useDraftList<FileRef>(`images ${room.name}`);
  const [storingCount, setStoringCount] = useState(0);
  const [problems, setProblems] = useState<readonly string[]>([]);
  const picker = useRef<HTMLInputElement>(null);

  async function add(files: readonly File[]): Promise<void> {
    let places = IMAGES_MAX - images.length - storingCount;
    setProblems([]);
    setStoringCount((count) => count + files.length);
    for (const file of files) {
      try {
        const problem = places > 0 ? problemOfImage(file) : `a comment takes ${IMAGES_MAX} images`;
        if (problem) throw new Error(problem);
        const image = await attach(room, file);
        changeImages((all) => [...all, image]);
        places--;
      } catch (error) {
        setProblems((all) => [...all, `${file.name} was not added: ${messageOf(error)}.`]);
      }
      setStoringCount((count) => count - 1);
    }
  }

  function take(event: SyntheticEvent, { files }: DataTransfer): void {
    if (files.length === 0) return;
    event.preventDefault();
    void add([...files]);
  }

  async function save(text: string): Promise<void> {
    setProblems([]);
    changeImages(() => []);
    try {
      await room.publish(comments, { value: { text, images } });
    } catch (error) {
      changeImages((later) => [...images, ...later]);
      throw error;
    }
  }

  function remove(image: FileRef): void {
    changeImages((all) => all.filter(({ id }) => id !== image.id));
    void discardFile(room, image);
  }

  return (
    <Composer
      name={room.name}
      label="New comment"
      action="Comment"
      placeholder="Write a comment, or paste or drop images"
      maxLength={COMMENT_LENGTH_MAX}
      isMultiline
      mayBeEmpty={images.length > 0}
      isBusy={storingCount > 0}
      onSave={save}
      // Office programs put a picture of the copied text beside it.
      onPaste={(event) =>
        event.clipboardData.types.includes('text/rtf') || take(event, event.clipboardData)
      }
      onDragOver={(event) => event.dataTransfer.types.includes('Files') && event.preventDefault()}
      onDrop={(event) => take(event, event.dataTransfer)}
      tools={
        <button className="quiet" aria-label="Add images" onClick={() => picker.current!.click()}>
          <ImagePlus />
        </button>
      }
    >
      <input
        ref={picker}
        type="file"
        accept={IMAGE_TYPES.join()}
        multiple
        hidden
        onChange={({ target }) => {
          void add([...target.files!]);
          target.value = '';
        }}
      />
      <Images room={room} images={images} onRemove={remove} />
      {problems.length > 0 && (
        <p className="error" role="alert">
          {problems.join(' ')}
        </p>
      )}
    </Composer>
  );
}
