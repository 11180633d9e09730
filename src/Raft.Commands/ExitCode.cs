namespace Raft.Commands;

/// <summary>The exit codes of the process.</summary>
internal static class ExitCode
{
    /// <summary>The command succeeded.</summary>
    public const int Success = 0;

    /// <summary>The command failed, or the server could not start.</summary>
    public const int Failure = 1;

    /// <summary>The command line is invalid.</summary>
    public const int Usage = 2;

    /// <summary><c>status</c>: every group serves, but a member has failed.</summary>
    public const int Degraded = 3;

    /// <summary><c>status</c>: a group has no quorum.</summary>
    public const int Unavailable = 4;

    /// <summary><c>status</c>: every member is healthy, but a health check of the server fails.</summary>
    public const int Warning = 5;
}

/// <summary>Collapses a message into a single line.</summary>
internal static class OneLine
{
    public static string Of(string message) =>
        string.Join(" ", message.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries));
}
