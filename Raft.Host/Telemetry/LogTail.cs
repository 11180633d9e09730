using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;

namespace Raft.Host.Telemetry;

/// <summary>Buffers the most recent log lines, for operators who have no access to the process's output.</summary>
internal sealed class LogTail(LineFormatter format) : ILoggerProvider
{
    private const int MaxLines = 1000;

    private readonly ConcurrentQueue<string> _lines = new();

    /// <summary>The buffered lines, oldest first.</summary>
    public IEnumerable<string> Lines => _lines;

    public ILogger CreateLogger(string categoryName) => new Logger(this, categoryName);

    public void Dispose() => _lines.Clear();

    private void Add<TState>(in LogEntry<TState> entry)
    {
        _lines.Enqueue(format.Format(entry));
        if (_lines.Count > MaxLines)
        {
            _lines.TryDequeue(out _);
        }
    }

    private sealed class Logger(LogTail tail, string category) : ILogger
    {
        public bool IsEnabled(LogLevel logLevel) => true;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            tail.Add(new LogEntry<TState>(logLevel, category, eventId, state, exception, formatter));
    }
}
