using System.Threading.Channels;
using Microsoft.Extensions.Logging;

namespace Raft.Tests.Infrastructure;

/// <summary>A logger provider that lets a test await the log lines containing a given text.</summary>
internal sealed class AwaitedLog(string expectedText, TimeSpan timeout) : ILoggerProvider, ILogger
{
    private readonly Channel<string> _lines = Channel.CreateUnbounded<string>();

    public Task<string> NextAsync() => _lines.Reader.ReadAsync().AsTask().WaitAsync(timeout);

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (formatter(state, exception) is var line && line.Contains(expectedText, StringComparison.Ordinal))
        {
            _lines.Writer.TryWrite(line);
        }
    }

    public void Dispose() => _lines.Writer.TryComplete();
}
