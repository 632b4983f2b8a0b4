/** Where to go after the login: never to another site. */
export const localAddress = (wanted: string | null) =>
  wanted && /^\/(?!login)[a-z]/.test(wanted) ? wanted : '/storage';
