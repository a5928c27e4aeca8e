import { useLayoutEffect, useRef, type ComponentProps, type ReactNode } from 'react';

/** Open for as long as it is rendered. The browser keeps the focus inside, and gives it back afterwards. */
export function Dialog({
  onDismiss,
  ...props
}: { onDismiss: () => void } & ComponentProps<'dialog'>): ReactNode {
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = ref.current!;
    dialog.showModal();
    return () => dialog.close();
  }, []);
  return (
    <dialog
      {...props}
      ref={ref}
      onCancel={({ target }) => target === ref.current && onDismiss()}
      onMouseDown={({ target }) => target === ref.current && onDismiss()}
    />
  );
}
