/** Where to go after the login: never to another site. */
export const localAddress = (wanted: string | null) =>
  wanted && /^\/(?!login)[a-z]/.test(wanted) ? wanted : '/storage';

/** Whether the user is still on this page or one below it. */
export const isWithin = (address: string) => `${location.pathname}/`.startsWith(`${address}/`);
