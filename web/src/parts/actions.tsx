// An action that is not possible stays visible and focusable, and says why.
import MoreIcon from '@patternfly/react-icons/dist/esm/icons/ellipsis-v-icon';
import { type MouseEvent, type ReactNode, useRef, useState } from 'react';
import { navigate } from 'wouter/use-browser-location';
import {
  Button,
  type ButtonProps,
  Dropdown,
  DropdownItem,
  DropdownList,
  MenuToggle,
  type MenuToggleProps,
  Tooltip,
} from '../pf';

export interface Action {
  label: string;
  run: () => void;
  obstacle?: string;
  isDanger?: boolean;
}

export function ActionButton({
  obstacle,
  to,
  ...props
}: Omit<ButtonProps, 'ref'> & { obstacle?: string; to?: string }) {
  const button = useRef<HTMLButtonElement>(null);
  // The reason may arrive after the focus, which the tooltip itself would miss.
  const [hasFocus, setFocus] = useState(false);

  /** By the second click of a double click, the button may stand for the next step, such as "Continue anyway". */
  function click(event: MouseEvent<HTMLButtonElement>) {
    if (event.detail > 1) event.preventDefault();
    else if (to) navigate(to);
    else props.onClick?.(event);
  }

  return (
    <>
      <Button
        ref={button}
        onFocus={({ target }) => setFocus(target.matches(':focus-visible'))}
        onBlur={() => setFocus(false)}
        {...props}
        onClick={click}
        isAriaDisabled={!!obstacle || props.isLoading || props.isAriaDisabled}
        aria-description={obstacle}
      />
      {obstacle && <Tooltip triggerRef={button} content={obstacle} aria="none" isVisible={hasFocus} />}
    </>
  );
}

export function Menu({ toggle, children }: { toggle: Omit<MenuToggleProps, 'ref'>; children: ReactNode }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <Dropdown
      isOpen={isOpen}
      onOpenChange={setOpen}
      onSelect={() => setOpen(false)}
      onPointerDown={({ currentTarget: { style } }) => style.setProperty('--pressed-at', style.transform)}
      shouldFocusToggleOnSelect
      shouldFocusFirstItemOnOpen
      isScrollable
      maxMenuHeight="calc(100dvh - 9rem)"
      popperProps={{ position: 'end', preventOverflow: true }}
      toggle={(ref) => (
        <MenuToggle ref={ref} isExpanded={isOpen} onClick={() => setOpen(!isOpen)} {...toggle} />
      )}
    >
      {children}
    </Dropdown>
  );
}

export const ActionMenu = ({ label, actions }: { label: string; actions: Action[] }) => (
  <Menu toggle={{ variant: 'plain', 'aria-label': label, icon: <MoreIcon /> }}>
    <DropdownList>
      {actions.map(({ label, run, obstacle, isDanger }) => (
        <DropdownItem
          key={label}
          onClick={() => run()}
          isAriaDisabled={!!obstacle}
          description={obstacle}
          isDanger={isDanger && !obstacle}
        >
          {label}
        </DropdownItem>
      ))}
    </DropdownList>
  </Menu>
);
