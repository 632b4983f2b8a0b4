import { useVirtualizer } from '@tanstack/react-virtual';
import { useCallback, useState } from 'react';

/** The element that scrolls: tables have no scroll bar of their own. */
export const MAIN_ID = 'main';
export const LONG_LIST = 50;

const scroller = () => document.getElementById(MAIN_ID);

/** The distance of an element from the top of the page, which changes as boxes above it come and go. */
function useOffset() {
  const [offset, setOffset] = useState(0);
  const anchor = useCallback((element: HTMLElement | null) => {
    const main = scroller();
    if (!element || !main) return;
    const observer = new ResizeObserver(() =>
      setOffset(
        Math.round(element.getBoundingClientRect().top - main.getBoundingClientRect().top + main.scrollTop),
      ),
    );
    for (const section of main.children) observer.observe(section);
    return () => observer.disconnect();
  }, []);
  return { offset, anchor };
}

/**
 * The rows of a long list that are in sight, and the space before and after them. `anchor` is the ref of the
 * element where the rows begin; `measure` is the ref of each row, which also needs `data-index`.
 */
export function useVirtualRows(count: number, rowHeight: number) {
  const { offset, anchor } = useOffset();
  const isLong = count > LONG_LIST;
  const virtualizer = useVirtualizer({
    count,
    enabled: isLong,
    getScrollElement: scroller,
    initialOffset: () => scroller()?.scrollTop ?? 0,
    estimateSize: () => rowHeight,
    scrollMargin: offset,
    overscan: 8,
  });
  const items = virtualizer.getVirtualItems();
  const scrollTo = useCallback(
    (index: number) => virtualizer.scrollToIndex(index, { align: 'center' }),
    [virtualizer],
  );
  return {
    anchor,
    indexes: isLong ? items.map((item) => item.index) : Array.from({ length: count }, (_, index) => index),
    before: (items[0]?.start ?? offset) - offset,
    after: isLong ? virtualizer.getTotalSize() + offset - (items.at(-1)?.end ?? offset) : 0,
    measure: isLong ? virtualizer.measureElement : undefined,
    scrollTo,
  };
}
