namespace Raft.Actors.Common.Logging;

/// <summary>Guards the library against the exceptions of an application's code.</summary>
internal static class Exceptions
{
    /// <summary>
    /// Returns an exception that is safe to report. An application may compute its message, and if that threw while a failure is
    /// reported, one request would crash every server that it is retried on.
    /// </summary>
    public static Exception MakeReadable(Exception exception)
    {
        try
        {
            for (var cause = exception; cause is not null; cause = cause.InnerException)
            {
                _ = cause.Message.Length;
            }

            return exception;
        }
        catch (Exception unreadable)
        {
            return new InvalidOperationException(
                $"a {exception.GetType()} was thrown, and reading its message threw a {unreadable.GetType()}");
        }
    }
}
