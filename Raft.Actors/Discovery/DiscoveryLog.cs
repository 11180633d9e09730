using Akka.Event;

namespace Raft.Actors.Discovery;

/// <summary>Logs only the changes in what discovery finds, because each round finds the same again.</summary>
internal sealed class DiscoveryLog(ILoggingAdapter logger, string server)
{
    private string? _lastInfo;
    private string? _lastWarning;

    /// <summary>Logs a message unless it repeats the previous one.</summary>
    public void Info(string message)
    {
        if (message != _lastInfo)
        {
            _lastInfo = message;
            logger.Info("{Server} {Message}", server, message);
        }
    }

    /// <summary>Logs a new problem, and takes the advice back when the problem has ended.</summary>
    public void Warn(string? problem)
    {
        if (problem == _lastWarning)
        {
            return;
        }

        _lastWarning = problem;
        if (problem is null)
        {
            logger.Info("{Server} no longer sees the problem that discovery reported", server);
        }
        else
        {
            logger.Warning("{Server} {Message}", server, problem);
        }
    }
}
