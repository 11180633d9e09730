namespace Raft.Actors.Common.Logging;

/// <summary>Attaches an application's data to an exception. Its message must have none, because logs keep messages.</summary>
internal static class ExceptionData
{
    /// <summary>Stores the key that an exception is about in <c>Data["Key"]</c>, and returns the exception.</summary>
    public static T WithKey<T>(this T exception, object? key)
        where T : Exception
    {
        exception.Data["Key"] = key;
        return exception;
    }
}
