using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Raft.Tests.Infrastructure;

/// <summary>Waits in real time for something that has no event. In virtual time, use <c>GroupTest.Eventually</c>.</summary>
internal static class Poll
{
    // Only a failing test waits this long, so it can suit the slowest machine.
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromMilliseconds(100);

    public static Task UntilAsync(
        Func<bool> condition, TimeSpan? timeout = null, [CallerArgumentExpression(nameof(condition))] string text = "") =>
        UntilAsync(() => Task.FromResult(condition()), timeout, text);

    public static Task UntilAsync(
        Func<Task<bool>> condition, TimeSpan? timeout = null, [CallerArgumentExpression(nameof(condition))] string text = "") =>
        ReadUntilAsync(condition, static isMet => isMet, timeout, text);

    /// <summary>Reads a value until it meets a condition, and returns it. A failure shows the last value.</summary>
    public static async Task<T> ReadUntilAsync<T>(
        Func<Task<T>> read, Func<T, bool> condition, TimeSpan? timeout = null,
        [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        var clock = Stopwatch.StartNew();
        for (var interval = MinInterval; ; interval = interval * 2 < MaxInterval ? interval * 2 : MaxInterval)
        {
            var value = await read();
            if (condition(value))
            {
                return value;
            }

            if (clock.Elapsed > (timeout ?? DefaultTimeout))
            {
                Assert.Fail($"Not met after {clock.Elapsed}: {text}; last value: {value}");
            }

            await Task.Delay(interval);
        }
    }

    /// <summary>Repeats assertions until they pass.</summary>
    public static Task UntilPassedAsync(Func<Task> assertions) => ReadUntilAsync(
        () => Record.ExceptionAsync(assertions),
        static failure => failure switch
        {
            null => true,
            Xunit.Sdk.XunitException => false,
            _ => throw new InvalidOperationException("An assertion has thrown an exception of its own.", failure),
        },
        text: "the assertions");
}
