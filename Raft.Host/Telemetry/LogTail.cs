using System.Collections.Concurrent;

namespace Raft.Host.Telemetry;

/// <summary>Buffers the most recent log lines, for operators who have no access to the process's output.</summary>
internal sealed class LogTail(LineFormatter format) : ILoggerProvider, ILogger
{
    private const int MaxLines = 1000;

    private readonly ConcurrentQueue<string> _lines = new();

    /// <summary>The buffered lines, oldest first.</summary>
    public IEnumerable<string> Lines => _lines;

    public ILogger CreateLogger(string categoryName) => this;

    public bool IsEnabled(LogLevel logLevel) => true;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        _lines.Enqueue(format.Format(logLevel, formatter(state, null), exception));
        if (_lines.Count > MaxLines)
        {
            _lines.TryDequeue(out _);
        }
    }

    public void Dispose() => _lines.Clear();
}
