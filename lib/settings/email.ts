/** One address, without a display name. */
export const EMAIL = /^[\w.!#$%&'*+/=?^{|}~-]+@[a-z\d-]+(\.[a-z\d-]+)+$/i;
