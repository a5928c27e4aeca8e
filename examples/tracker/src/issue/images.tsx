import { X } from 'lucide-react';
import type { FileRef, Room } from 'odradek/app';
import { useFile } from 'odradek/react';
import type { ReactNode } from 'react';

const NOTES: Readonly<Record<string, string>> = {
  loading: 'Loading',
  pending: 'Not uploaded yet',
  offline: 'Not on this device',
  missing: 'No longer available',
};

interface Props {
  readonly room: Room;
  readonly images: readonly FileRef[];
  /** Set while they belong to a draft. */
  readonly onRemove?: ((image: FileRef) => void) | undefined;
}

export function Images({ images, ...rest }: Props): ReactNode {
  if (images.length === 0) return null;
  return (
    <div className="images">
      {images.map((image) => (
        <OneImage key={image.id} image={image} {...rest} />
      ))}
    </div>
  );
}

function OneImage({
  room,
  image,
  onRemove,
}: Omit<Props, 'images'> & { image: FileRef }): ReactNode {
  const { state, url, progress = 0, error } = useFile(room, image);
  return (
    <figure>
      {url ? (
        <a className="picture" href={url} target="_blank" rel="noreferrer">
          <img src={url} alt={image.name} />
        </a>
      ) : (
        <small className="picture">{NOTES[state]}</small>
      )}
      <figcaption className="row">
        <small className="clipped grow">{image.name}</small>
        {state === 'uploading' && !onRemove && <progress aria-label="Upload" value={progress} />}
        {onRemove && (
          <button
            className="quiet"
            aria-label={`Remove ${image.name}`}
            onClick={() => onRemove(image)}
          >
            <X />
          </button>
        )}
      </figcaption>
      {state === 'failed' && <small className="error">{error?.message}</small>}
    </figure>
  );
}
