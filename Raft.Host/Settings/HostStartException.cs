namespace Raft.Host.Settings;

/// <summary>
/// The host failed to start for a reason other than invalid configuration. The message is a single line that includes the
/// remedy.
/// </summary>
internal sealed class HostStartException : Exception
{
    public HostStartException(string message)
        : base(message)
    {
    }

    public HostStartException(string message, Exception cause)
        : base(message, cause)
    {
    }
}
