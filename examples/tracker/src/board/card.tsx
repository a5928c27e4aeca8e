import {
  draggable,
  dropTargetForElements,
} from '@atlaskit/pragmatic-drag-and-drop/adapter/element-adapter';
import { combine } from '@atlaskit/pragmatic-drag-and-drop/utils/combine';
import { memo, useEffect, useRef, useState, type ReactNode } from 'react';
import { Vote } from '../issue/vote.tsx';
import { PRIORITY_LABELS, numberOf } from '../labels.ts';
import { Face } from '../shell/avatar.tsx';
import { Tag } from '../shell/tag.tsx';
import { linkTo } from '../shell/route.ts';
import type { IssueRow } from './columns.ts';
import type { Place } from './moves.ts';

export const Card = memo(function Card({ row }: { row: IssueRow }): ReactNode {
  const { id, value: issue, related, isPending } = row;
  const { status, title, priority, labels, assignment } = issue;
  const slot = useRef<HTMLLIElement>(null);
  const card = useRef<HTMLDivElement>(null);
  const [isDragged, setDragged] = useState(false);
  const [side, setSide] = useState<Place['side']>();

  useEffect(
    () =>
      combine(
        draggable({
          element: card.current!,
          getInitialData: () => ({ id }),
          onDragStart: () => setDragged(true),
          onDrop: () => setDragged(false),
        }),
        dropTargetForElements({
          element: slot.current!,
          getData({ input, element }): Place {
            const { top, height } = element.getBoundingClientRect();
            return {
              status,
              beside: id,
              side: input.clientY < top + height / 2 ? 'above' : 'below',
            };
          },
          onDrag: ({ self }) => setSide((self.data as Place).side),
          onDragLeave: () => setSide(undefined),
          onDrop: () => setSide(undefined),
        }),
      ),
    [id, status],
  );

  return (
    <li ref={slot} data-drop={isDragged ? undefined : side}>
      <div ref={card} className="card" data-dragged={isDragged}>
        <a
          className="text"
          href={linkTo('board', id)}
          draggable={false}
          data-issue={id}
          aria-describedby="board-keys"
        >
          {title}
        </a>
        {labels.length > 0 && (
          <div className="row">
            {labels.map((label) => (
              <Tag key={label} label={label} />
            ))}
          </div>
        )}
        <div className="row">
          <small className="number">{numberOf(issue)}</small>
          {priority !== 'normal' && (
            <span className={`priority ${priority}`}>{PRIORITY_LABELS[priority]}</span>
          )}
          {isPending && <span className="unsent">Unsent</span>}
          <Vote id={id} issue={issue} />
          {assignment && <Face name={related.assignee?.value.name} />}
        </div>
      </div>
    </li>
  );
});
